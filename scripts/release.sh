#!/usr/bin/env bash
# Usage: release.sh REGISTRY[/PATH]
# Builds the operator image and the Helm chart, and pushes them as openstack-operator and charts/openstack-operator.
# Log in first with `skopeo login` and `helm registry login`. A registry on localhost is accessed over plain HTTP. The
# script requires root, but no container runtime. The same sources and Debian packages produce the same image digest.
# The script writes the chart, kubectl-openstack and a CycloneDX SBOM of the image to dist/release.
cluster=$(cd "$(dirname "$0")/../cluster" && pwd)
. "$cluster/env.sh"
require_root
cd "$cluster/.."
registry=${1:?usage: release.sh REGISTRY[/PATH]}; registry=${registry#oci://}; registry=${registry%/}
version=$(jq -r .version package.json)
"$cluster/deps.sh" images release
helm=$("$cluster/tool.sh" helm)
http=; tls=true
case $registry in localhost[:/]* | 127.*) http=--plain-http tls=false;; esac

node scripts/build.ts >/dev/null
out=dist/release; mkdir -p "$out"
# npm names the project after its directory, and adds a random serial number and a timestamp. Normalize these fields so
# that the SBOM is reproducible.
npm sbom --omit=dev --sbom-format=cyclonedx | jq --arg name "$(jq -r .name package.json)" '(.metadata.component | ."bom-ref") as $root_ref
  | del(.serialNumber, .metadata.timestamp) | .metadata.component.name = $name
  | walk(if . == $root_ref then "\($name)@\($ARGS.named.version)" else . end)' --arg version "$version" >dist/sbom.cdx.json
"$cluster/images/operator.sh" dist --no-load
image=$(find "$image_home" -name 'operator-*.tar')
skopeo copy --quiet --retry-times 3 --dest-tls-verify=$tls --digestfile "$out/digest" "docker-archive:$image" "docker://$registry/openstack-operator:$version"
digest=$(cat "$out/digest")
cp dist/kubectl-openstack "$out"

scripts/package-chart.sh charts/openstack-operator "$version" "$registry/openstack-operator" "$digest" "$out"
"$helm" push $http "$out/openstack-operator-$version.tgz" "oci://$registry/charts"
# Add the Debian packages from the image's dpkg metadata to the SBOM.
tar -xOf "$(find "$image_home" -name 'base-*.tar')" --wildcards './var/lib/dpkg/status.d/?*' | awk -F': ' '/^(Package|Version|Architecture): / {field[$1] = $2}
  /^Description: / {print field["Package"], field["Version"], field["Architecture"]}' | jq -Rn '[inputs | split(" ")
  | {type: "library", name: .[0], version: .[1], purl: "pkg:deb/debian/\(.[0])@\(.[1])?arch=\(.[2])", "bom-ref": "deb/\(.[0])"}]' >"$out/debian.json"
jq --slurpfile debian "$out/debian.json" '.components += $debian[0]' dist/sbom.cdx.json >"$out/sbom.cdx.json"
rm "$out/debian.json" "$out/digest"

log_step "Pushed the image $registry/openstack-operator@$digest"
log_step "To install this release, run: helm install openstack-operator oci://$registry/charts/openstack-operator --version $version --namespace openstack-operator --create-namespace"
