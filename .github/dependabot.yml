version: 2
updates:
  - package-ecosystem: github-actions
    directories: [/, /.github/actions/*]
    schedule:
      interval: weekly
  - package-ecosystem: docker
    directory: /
    schedule:
      interval: weekly
    # The major version of Node.js changes together with package.json.
    ignore:
      - dependency-name: '*'
        update-types: ['version-update:semver-major']
  - package-ecosystem: npm
    directories: [/, /docs]
    schedule:
      interval: weekly
    groups:
      compatible:
        update-types: [minor, patch]
