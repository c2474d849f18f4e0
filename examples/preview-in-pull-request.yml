# Comments on each pull request with the changes that it would make to your clusters. Copy this file to .github/workflows/ in
# the repository of your Pulumi program, and set the variables and secrets that it names.
#
# The comment lists the resources, and the steps in execution order. This is the comment for growing from 3 to 5 members, shortened:
#
#   [orders] install orders-4 orders-5
#   [orders] mount orders-4 orders-5
#   [orders] configure orders-1 orders-2 orders-3 orders-4 orders-5
#   [orders] join orders-4
#   [orders] join orders-5
#   [orders] verify orders-1 orders-2 orders-3 orders-4 orders-5
#   + 10 to create
#   ~ 4 to update
#   14 changes. 21 unchanged
#
# To read it:
# - Each line is one step, followed by the members on which it runs in parallel. Members join and leave one at a time, and the
#   cluster must agree on its membership before the next one starts. `configure` writes files and restarts nothing.
# - `leave` removes a member, `clean` moves a member's data aside, and `recover` and `bootstrap` start a cluster. `pulumi up` runs
#   these steps only if its own preview listed them, unless that preview says that the last run was interrupted.
# - `+-` before an Instance means that the server is recreated. One at a time is safe; the steps show what happens to its member.
# - `refused: …` fails the check. The message gives the rule, the observed state of the members, and the remedy.
# - The preview plans from the last observed state and does not connect to the servers. To update that state, run `pulumi refresh`
#   on a machine that can reach them.
name: preview

on: pull_request

permissions:
  contents: read
  pull-requests: write # for the comment

jobs:
  preview:
    # Pull requests from forks get no secrets. Pull requests from branches do, so anyone with push access can read the secrets.
    if: github.event.pull_request.head.repo.full_name == github.repository
    runs-on: ubuntu-latest # use your own runner if OpenStack's API is private; the runner does not need to reach the servers
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 22
          cache: npm
      - run: npm ci
      - uses: pulumi/actions@v6
        with:
          command: preview
          stack-name: production
          # Do not set `diff: true`: Pulumi then prints the steps on standard error, which the comment leaves out.
          comment-on-pr: true
          cloud-url: ${{ vars.PULUMI_BACKEND_URL }} # the state backend, such as s3://state; for Pulumi Cloud, omit it and set PULUMI_ACCESS_TOKEN below
        env:
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
          # An application credential with the role `reader` is enough: a preview only reads the cloud's resources and quotas.
          OS_AUTH_URL: ${{ vars.OS_AUTH_URL }}
          OS_REGION_NAME: ${{ vars.OS_REGION_NAME }}
          OS_APPLICATION_CREDENTIAL_ID: ${{ secrets.OS_APPLICATION_CREDENTIAL_ID }}
          OS_APPLICATION_CREDENTIAL_SECRET: ${{ secrets.OS_APPLICATION_CREDENTIAL_SECRET }}
