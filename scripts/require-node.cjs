// Uses ES5-style syntax so that it also runs on unsupported Node.js versions.
if (parseInt(process.versions.node, 10) < 26) {
  console.error(
    'openstack-operator requires Node.js 26 or later, but found version ' +
      process.versions.node +
      ' at ' +
      process.execPath +
      '.\nUpgrade Node.js. In a clone on Linux (x64 or arm64), you can instead run `npm ci` without --omit=optional, which installs Node.js 26 for the npm scripts.',
  );
  process.exit(1);
}
