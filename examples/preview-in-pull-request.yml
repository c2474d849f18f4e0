# Says in each pull request what it would do to your clusters. Copy it to .github/workflows/ of the repository that has your
# Pulumi program, and set the variables and secrets that it names.
#
# The comment has each step in the order in which `pulumi up` does it, and each resource. Of `members: 3` made `5`, shortened:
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
# - One line is one step, and its members; members of one step work side by side. Joins and leaves are one at a time, and after
#   each the cluster agrees before the next begins. `configure` writes files and restarts nothing.
# - `leave` takes a member out, `clean` moves aside what one holds, `recover` and `bootstrap` start a cluster: `pulumi up` does
#   none of these that its own preview did not announce, unless the preview says that the last run was interrupted.
# - `+-` before an Instance: its server is made again. One at a time is in order, and the lines say what its member does.
# - `refused: …` fails the check. It says which rule, what was seen of each member, and the way forward.
# - It plans from what was last seen, and asks no guest. `pulumi refresh`, from where the guests can be reached, looks again.
name: preview

on: pull_request

permissions:
  contents: read
  pull-requests: write # for the comment

jobs:
  preview:
    # A pull request from a fork gets no secrets. One from a branch runs with them: who may push may read them.
    if: github.event.pull_request.head.repo.full_name == github.repository
    runs-on: ubuntu-latest # or your own runner, where OpenStack's API cannot be reached from outside; guests need not be reached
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
          cloud-url: ${{ vars.PULUMI_BACKEND_URL }} # where the state is, such as s3://state; leave it out for Pulumi Cloud, with a PULUMI_ACCESS_TOKEN below
        env:
          PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
          # An application credential with the role `reader` is enough: a preview looks up what the cloud has and what the quotas leave, and changes nothing.
          OS_AUTH_URL: ${{ vars.OS_AUTH_URL }}
          OS_REGION_NAME: ${{ vars.OS_REGION_NAME }}
          OS_APPLICATION_CREDENTIAL_ID: ${{ secrets.OS_APPLICATION_CREDENTIAL_ID }}
          OS_APPLICATION_CREDENTIAL_SECRET: ${{ secrets.OS_APPLICATION_CREDENTIAL_SECRET }}
