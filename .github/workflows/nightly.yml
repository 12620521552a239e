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
      - uses: actions/checkout@v6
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
      - run: npm run test:nightly -- "$PART"
        env:
          PART: ${{ matrix.part }}
          TEST_SEED: ${{ inputs.seed }}
      - if: always()
        uses: actions/upload-artifact@v6
        with:
          name: logs-${{ matrix.part }}
          path: ${{ env.CI_LOG_DIR }}
