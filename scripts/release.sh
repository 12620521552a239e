#!/usr/bin/env bash
# Usage: release.sh REGISTRY[/PATH]
# Builds the operator image and the Helm chart, and pushes them as openstack-operator and charts/openstack-operator.
# Log in first with `skopeo login` and `helm registry login`. A registry on localhost is accessed over plain HTTP. The
# script writes the chart, kubectl-openstack, and the reference and CycloneDX SBOM of the image to dist/release.
#
# The image is built from the Dockerfile for x86-64 and Arm, with the first of docker, podman and buildah that works.
# Without a builder, cluster/images/operator.sh assembles an image for this host's architecture from Debian packages.
# Only that fallback and the installation of a missing skopeo or jq require root.
# Environment: BUILDER (docker, podman, buildah or none) selects the builder. NODE_IMAGE overrides the base image.
# ARCHITECTURES defaults to "amd64 arm64".
cluster=$(cd "$(dirname "$0")/../cluster" && pwd)
. "$cluster/env.sh"
cd "$cluster/.."
# shellcheck disable=SC2031 # The word PATH in the message is not the variable.
registry=${1:?usage: release.sh REGISTRY[/PATH]}; registry=${registry#oci://}; registry=${registry%/}
hash skopeo jq 2>/dev/null || "$cluster/deps.sh" release
version=$(jq -r .version package.json)
helm=$(command -v helm || "$cluster/tool.sh" helm)
http=; tls=true
case $registry in localhost[:/]* | 127.*) http=--plain-http tls=false;; esac

find_builder() {
  for name in docker podman buildah; do
    # `info` fails if the program is missing, or if only the Docker client is installed.
    if "$name" info >/dev/null 2>&1; then echo "$name"; return; fi
  done
  echo none
}

# Builds the Dockerfile with $builder for $architecture, and saves the image as a Docker archive at $image.
build_dockerfile() {
  local tag=localhost/openstack-operator:$version-$architecture options
  mapfile -t options < <(jq -r '{title: .name, description, version, licenses: .license}
    | to_entries[] | "--label=org.opencontainers.image.\(.key)=\(.value)"' package.json)
  # Buildah 1.28 ignores `FROM --platform=$BUILDPLATFORM` unless the argument is set.
  [ "$builder" = docker ] || options+=("--build-arg=BUILDPLATFORM=linux/$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')")
  "$builder" build --platform "linux/$architecture" --tag "$tag" "${options[@]}" ${NODE_IMAGE:+"--build-arg=NODE_IMAGE=$NODE_IMAGE"} .
  if [ "$builder" = buildah ]; then buildah push "$tag" "docker-archive:$image"; else "$builder" save --output "$image" "$tag"; fi
}

# Copies the Docker archives in $images to the OCI layout $layout, whose only image is then an index of them.
write_index() {
  local manifests hash
  for image in "${images[@]}"; do
    skopeo copy --quiet "docker-archive:$image" "oci:$layout:$(skopeo inspect "docker-archive:$image" | jq -r .Architecture)"
  done
  manifests=$(jq -c '.manifests | map({mediaType, digest, size,
    platform: {os: "linux", architecture: .annotations["org.opencontainers.image.ref.name"]}})' "$layout/index.json")
  jq -cn --argjson manifests "$manifests" '{schemaVersion: 2, mediaType: "application/vnd.oci.image.index.v1+json", $manifests}' >"$work/index"
  hash=$(sha256sum <"$work/index" | cut -d' ' -f1)
  cp "$work/index" "$layout/blobs/sha256/$hash"
  jq --arg digest "sha256:$hash" --argjson size "$(wc -c <"$work/index")" \
    '{schemaVersion, manifests: [{mediaType, $digest, $size}]}' "$work/index" >"$layout/index.json"
}

# Prints the dpkg records in the layers of $image, lowest layer first.
read_dpkg_status() {
  for layer in $(tar -xOf "$image" manifest.json | jq -r '.[0].Layers[]'); do
    # tar fails if a pattern matches nothing, which is the case for most layers.
    tar -xOf "$image" "$layer" | gzip -dcf | tar -xO --wildcards '*var/lib/dpkg/status' '*var/lib/dpkg/status.d/?*' 2>/dev/null || true
  done
}

builder=${BUILDER:-$(find_builder)}
[ "$builder" != none ] || [ "$(id -u)" = 0 ] || die "no container builder works for this user. Install Docker, Podman or Buildah, or run this command as root on Debian"

node scripts/build.ts >/dev/null
out=dist/release; mkdir -p "$out"
# npm names the project after its directory, and adds a random serial number and a timestamp. Normalize these fields so
# that the SBOM is reproducible.
npm sbom --omit=dev --sbom-format=cyclonedx | jq --arg name "$(jq -r .name package.json)" '(.metadata.component | ."bom-ref") as $root_ref
  | del(.serialNumber, .metadata.timestamp) | .metadata.component.name = $name
  | walk(if . == $root_ref then "\($name)@\($ARGS.named.version)" else . end)' --arg version "$version" >dist/sbom.cdx.json
work=$(mktemp -d); trap 'rm -rf "$work"' EXIT
layout=$work/layout images=()
if [ "$builder" = none ]; then
  log_step "No container builder is available. Assembling the image only for $(uname -m), from Debian packages instead of the Dockerfile"
  "$cluster/images/operator.sh" dist --no-load
  images=("$(find "$image_home" -name 'operator-*.tar')")
else
  for architecture in ${ARCHITECTURES:-amd64 arm64}; do
    log_step "Building the Dockerfile for $architecture with $builder"
    image=$work/$architecture.tar
    build_dockerfile
    images+=("$image")
  done
fi
write_index
[ "$(jq '.manifests | length' "$work/index")" = ${#images[@]} ] || die "the images have the same architecture. Use a base image with both, or set ARCHITECTURES"
skopeo copy --all --quiet --retry-times 3 --dest-tls-verify=$tls --digestfile "$out/digest" "oci:$layout" "docker://$registry/openstack-operator:$version"
digest=$(cat "$out/digest")
echo "$registry/openstack-operator@$digest" >"$out/image.txt"
cp dist/kubectl-openstack "$out"

scripts/package-chart.sh charts/openstack-operator "$version" "$registry/openstack-operator" "$digest" "$out"
"$helm" push $http "$out/openstack-operator-$version.tgz" "oci://$registry/charts"
# Add the Debian packages from the image's dpkg metadata to the SBOM.
for image in "${images[@]}"; do read_dpkg_status; done | awk -F': ' '/^(Package|Version|Architecture): / {field[$1] = $2}
  /^Description: / {latest[field["Package"] " " field["Architecture"]] = field["Version"]}
  END {for (key in latest) print key, latest[key]}' | LC_ALL=C sort | jq -Rn '[inputs | split(" ")
  | {type: "library", name: .[0], version: .[2], purl: "pkg:deb/debian/\(.[0])@\(.[2])?arch=\(.[1])", "bom-ref": "deb/\(.[0]):\(.[1])"}]' >"$out/debian.json"
# An attestation needs a serial number. Derive it from the digest, so that it is reproducible.
serial=urn:uuid:${digest:7:8}-${digest:15:4}-4${digest:19:3}-8${digest:22:3}-${digest:25:12}
jq --slurpfile debian "$out/debian.json" --arg serial "$serial" '.serialNumber = $serial | .components += $debian[0]' dist/sbom.cdx.json >"$out/sbom.cdx.json"
rm "$out/debian.json" "$out/digest"

log_step "Pushed the image $registry/openstack-operator@$digest"
log_step "To install this release, run: helm install openstack-operator oci://$registry/charts/openstack-operator --version $version --namespace openstack-operator --create-namespace"
