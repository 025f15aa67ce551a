# The gate and the second tier for each change, and tests/nightly beside them once a day (docs/dev/testing.md).
name: CI

on:
  pull_request:
  push:
    branches: [main]
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency: # A push to a pull request cancels its older run.
  group: ${{ github.workflow }}-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

jobs:
  test:
    name: ${{ matrix.tier }}
    strategy:
      fail-fast: false
      matrix:
        tier: >-
          ${{ fromJSON((github.event_name == 'schedule' || github.event_name == 'workflow_dispatch')
                       && '["gate", "second-tier", "nightly"]' || '["gate", "second-tier"]') }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.tier == 'nightly' && 360 || 90 }}
    container:
      image: debian:12
      # The tests create namespaces, control groups, firewall rules and loop devices, and leave orphans to be reaped.
      options: --privileged --cgroupns=host --init
      volumes:
        - /dev:/dev # Loop devices that are created later appear only in the host's /dev.
        - /tmp # Image layers cannot be stored on the container's own overlay file system.
    env:
      CCACHE_DIR: /var/cache/ccache
      CCACHE_MAXSIZE: 2G
    steps:
      - name: Install git, so that the checkout is a clone
        run: |
          apt-get update
          apt-get install -y --no-install-recommends git ca-certificates
          git config --system --add safe.directory "$GITHUB_WORKSPACE"

      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # The previous release is built from the history.
          persist-credentials: false

      - name: Install Debian's packages
        run: deploy/install-deps ${{ matrix.tier == 'nightly' && '--gallery' || '' }}

      - name: Install Node.js, for the console's tests and AWS's SDK
        if: matrix.tier != 'gate'
        uses: actions/setup-node@v4
        with:
          node-version: 22

      - name: Install micromamba, for Terraform and SeaweedFS
        if: matrix.tier != 'gate'
        uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
          generate-run-shell: false

      - uses: actions/cache@v4
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache-${{ matrix.tier }}-${{ github.sha }}
          restore-keys: ccache-${{ matrix.tier }}-

      - name: Run the gate
        if: matrix.tier == 'gate'
        run: tests/run

      - name: Run the second tier
        if: matrix.tier == 'second-tier'
        run: tests/run --second-tier

      - name: Run the nightly tests
        if: matrix.tier == 'nightly'
        run: tests/nightly

      - uses: actions/upload-artifact@v4
        if: failure() || matrix.tier == 'nightly'
        with:
          name: logs-${{ matrix.tier }}
          path: |
            build/test-logs
            build/nightly/report.*
