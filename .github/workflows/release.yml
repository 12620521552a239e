name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  gate:
    uses: ./.github/workflows/ci.yml

  publish:
    needs: gate
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    permissions:
      contents: read
      packages: write
    # Buildah needs mount privileges.
    container:
      image: node:24-bookworm
      options: --privileged
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Verify that the tag matches package.json
        run: |
          version=v$(node -p 'require("./package.json").version')
          [ "$GITHUB_REF_NAME" = "$version" ] || { echo "::error::The tag must be $version."; exit 1; }
      - run: npm ci
      - name: Log in to the registry
        env:
          TOKEN: ${{ github.token }}
        run: |
          cluster/deps.sh release
          helm=$(cluster/tool.sh helm)
          skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          "$helm" registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
      - name: Install Buildah
        run: apt-get update && apt-get install --yes --no-install-recommends buildah
      - name: Publish the image and the chart
        env:
          # Fail instead of publishing an image that was not built from the Dockerfile.
          BUILDER: buildah
          # The job runs in a container, which has no OCI runtime and cannot nest overlay file systems.
          BUILDAH_ISOLATION: chroot
          STORAGE_DRIVER: vfs
        run: npm run release -- "ghcr.io/${GITHUB_REPOSITORY_OWNER,,}"
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: dist/release

  # The GitHub CLI is installed on the runner, but not in the container.
  draft:
    needs: publish
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - run: gh run download "$GITHUB_RUN_ID" --name release --dir release
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes 'See CHANGELOG.md.' release/*
