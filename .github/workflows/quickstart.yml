# Runs the quickstart tutorial on kind. No other test uses Kolla's published images.
name: Quickstart

on:
  schedule:
    - cron: '43 4 * * 1'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  kind:
    # The runner image includes Docker, kind and kubectl.
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        release: ['2026.1', '2026.2']
    steps:
      - uses: actions/checkout@d23441a48e516b6c34aea4fa41551a30e30af803 # v6.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@249970729cb0ef3589644e2896645e5dc5ba9c38 # v6.5.0
        with:
          node-version: 26
          package-manager-cache: false
      - name: Free disk space for the images
        run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet
      - run: kind create cluster --wait 5m
      - run: npm ci
      # The verification fails unless an instance becomes ACTIVE.
      - run: npm run quickstart -- --yes --once --timeout 45m --operator-flags=--release=${{ matrix.release }}
      - run: bin/kubectl-openstack shell -n openstack -- openstack catalog list
      - name: Record the image digests
        if: always()
        run: docker exec kind-control-plane crictl images --digests --no-trunc
      - run: npm run quickstart:remove -- --yes --timeout 10m
      - if: failure()
        run: bin/kubectl-openstack support-bundle -n openstack >dist/support-bundle.log
      - if: failure()
        uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        with:
          name: logs-${{ matrix.release }}
          path: dist/*.log
