// Uses ES5-style syntax so that it also runs on unsupported Node.js versions.
var parts = process.versions.node.split('.').map(Number);
if (parts[0] < 22 || (parts[0] === 22 && parts[1] < 19)) {
  console.error(
    'openstack-operator requires Node.js 22.19 or later, but found version ' +
      process.versions.node +
      ' at ' +
      process.execPath +
      '.\nUpgrade Node.js. On Linux (x64 or arm64), you can instead run `npm ci` without --omit=optional, which installs Node.js 24 for the npm scripts.',
  );
  process.exit(1);
}
