name: CI

on:
  pull_request:
  push:
    branches: [main]
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The scripts need root on Debian. The e2e tests run a kubelet and containerd inside this container.
    container:
      image: node:24-bookworm
      options: --privileged --cgroupns=host
    env:
      CI_LOG_DIR: /tmp/ci-logs
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
          # The operator upgrade tests check out the latest release.
          fetch-depth: 0
      - uses: ./.github/actions/setup
      - run: .ci/run
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: logs
          path: ${{ env.CI_LOG_DIR }}
