name: Set up the test environment
description: Restores the cached Kubernetes binaries and test images, and installs the npm packages.
runs:
  using: composite
  steps:
    - uses: actions/cache@v5
      with:
        path: |
          ~/.cache/openstack-operator/bin
          ~/.cache/openstack-operator/images/*.tar
        key: cluster-${{ runner.arch }}-${{ hashFiles('cluster/**') }}
        restore-keys: cluster-${{ runner.arch }}-
    # Helm, Traefik and SeaweedFS come from conda-forge.
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    - shell: bash
      # The runner owns the checkout, and the job runs as root.
      run: git config --global --add safe.directory "$GITHUB_WORKSPACE" && npm ci
