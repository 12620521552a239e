#!/bin/sh
# @kubernetes/client-node removed the gcp and azure auth providers in a patch release. It still loads a kubeconfig that
# uses one, and then sends its requests without credentials. It raises no error. The output is:
#   2.0.1 gcp: Bearer example
#   2.0.1 azure: Bearer example
#   2.0.3 gcp: no Authorization header
#   2.0.3 azure: no Authorization header
# This script fails if the behavior changes.
set -eu
workdir=$(mktemp -d)
trap 'rm -rf "$workdir"' EXIT
cd "$workdir"
cat >show.mjs <<'SCRIPT'
import { KubeConfig } from '@kubernetes/client-node';
for (const name of ['gcp', 'azure']) {
  const config = new KubeConfig();
  const authProvider = { name, config: { 'access-token': 'example' } };
  config.loadFromClusterAndUser({ name: 'cluster', server: 'https://example.com' }, { name: 'user', authProvider });
  const request = { headers: {} };
  await config.applyToHTTPSOptions(request);
  console.log(`${process.argv[2]} ${name}: ${request.headers.Authorization ?? 'no Authorization header'}`);
}
SCRIPT
echo '{}' >package.json
for version in 2.0.1 2.0.3; do
  npm install --silent --ignore-scripts @kubernetes/client-node@$version
  node show.mjs $version >$version.log
  cat $version.log
done
test "$(grep -c 'Bearer example' 2.0.1.log)" = 2
test "$(grep -c 'no Authorization header' 2.0.3.log)" = 2
