name: lint and unit tests

on: push

permissions:
  contents: read

jobs:
  unit:
    strategy:
      fail-fast: false
      matrix:
        include:
          - os: ubuntu-latest
            tiers: check unit scripts
          # The members' scripts need Linux, and a skipped tier is a failure in CI.
          - os: macos-latest
            tiers: unit
    runs-on: ${{ matrix.os }}
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 20
          cache: npm
      - run: npm run test:unit -- ${{ matrix.tiers }}
