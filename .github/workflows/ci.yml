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
      image: node:26-bookworm
      options: --privileged --cgroupns=host
    env:
      CI_LOG_DIR: /tmp/ci-logs
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          persist-credentials: false
          # The compatibility tests check out earlier releases.
          fetch-depth: 0
      - uses: ./.github/actions/setup
      - run: .ci/run
      - if: always()
        uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        with:
          name: logs
          path: ${{ env.CI_LOG_DIR }}
