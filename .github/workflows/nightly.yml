name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
    inputs:
      seed:
        description: First seed of the random campaigns. Leave empty for a fresh seed.

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          persist-credentials: false
      - id: list
        run: echo "parts=$(.ci/nightly --list | jq -Rnc '[inputs]')" >>"$GITHUB_OUTPUT"

  test:
    name: ${{ matrix.part }}
    needs: list
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 340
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
      - run: npm run test:nightly -- "$PART"
        env:
          PART: ${{ matrix.part }}
          TEST_SEED: ${{ inputs.seed }}
      - if: always()
        uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        with:
          name: logs-${{ matrix.part }}
          path: ${{ env.CI_LOG_DIR }}
