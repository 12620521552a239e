name: Set up the test environment
description: Restores the cached Kubernetes binaries and test images, and installs the npm packages.
runs:
  using: composite
  steps:
    - uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
      with:
        path: |
          ~/.cache/openstack-operator/bin
          ~/.cache/openstack-operator/images/*.tar
        key: cluster-${{ runner.arch }}-${{ hashFiles('cluster/**') }}
        restore-keys: cluster-${{ runner.arch }}-
    # Helm, Traefik and SeaweedFS come from conda-forge.
    - uses: mamba-org/setup-micromamba@add3a49764cedee8ee24e82dfde87f5bc2914462 # v2.0.7
      with:
        init-shell: none
    - shell: bash
      # The runner owns the checkout, and the job runs as root.
      run: git config --global --add safe.directory "$GITHUB_WORKSPACE" && npm ci
