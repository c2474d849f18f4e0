# Runs an npm script as root on Debian 12, with the privileges that the devcloud needs.
name: run on Debian

on:
  workflow_call:
    inputs:
      script:
        type: string
        required: true
      datastore:
        type: string
        default: ""

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: ${{ runner.temp }}/bin/micromamba
      - uses: actions/setup-go@v5
        with:
          go-version-file: tools/engine/go.mod
          cache: false
      - name: Load the kernel modules that a container cannot load
        run: sudo modprobe --all br_netfilter ebtables ip_set loop overlay xfs
      # The cache is a volume, because guests' overlay file systems cannot be stacked on the container's own.
      - name: Run the tests
        env:
          SCRIPT: ${{ inputs.script }}
          DATASTORE: ${{ inputs.datastore }}
        run: |
          docker run --rm --interactive --init --privileged --cgroupns=host --env CI --env SCRIPT --env DATASTORE \
            --volume /dev:/dev --volume /tmp --volume /root/.cache --volume "$PWD:/repository" --workdir /repository \
            --volume "$RUNNER_TEMP/bin/micromamba:/usr/local/bin/micromamba:ro" --volume "$(go env GOROOT):/usr/local/go:ro" \
            node:20-bookworm bash -e <<'END'
          {
            apt-get update
            apt-get install --yes --no-install-recommends default-jdk-headless iproute2 maven sudo
            PATH=/usr/local/go/bin:$PATH npm run "$SCRIPT" -- $DATASTORE
          } </dev/null
          END
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ inputs.datastore || 'test' }}
          path: .test-logs
          include-hidden-files: true
