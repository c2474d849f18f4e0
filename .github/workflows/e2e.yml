name: end-to-end tests

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  e2e:
    strategy:
      fail-fast: false
      matrix:
        datastore: [cassandra, mariadb, mongodb-replica-set, mongodb, percona, redis, vertica]
    uses: ./.github/workflows/debian.yml
    with:
      script: test:e2e
      datastore: ${{ matrix.datastore }}
