#!/usr/bin/env bash
# Usage: images/redis.sh PROJECT_DIR
# Builds the images of the Redis example, and loads them if the node is running. redis:7.0 and redis:8.0 contain the servers
# of Debian 12 and 13. redis-operator:dev runs main.ts in PROJECT_DIR, and shares the layers that operator.sh has built.
here=$(cd "$(dirname "$0")/.." && pwd)
. "$here/env.sh"
require_root
project=${1:?usage: redis.sh PROJECT_DIR}
work=$(mktemp -d); trap 'rm -rf "$work"' EXIT
key=$(sha256sum <"$0" | cut -c1-16)
for suite in bookworm trixie; do
  layer=$image_home/redis-$suite-$key.tar
  [ ! -f "$layer" ] || continue
  log_step "building the Redis server of Debian $suite"
  mmdebstrap --quiet --variant=extract --mode=root --include=base-files,coreutils,dash,grep,redis-server --aptopt='Acquire::Retries "3"' \
    --extract-hook='rm -rf "$1/var/cache/apt" "$1/var/lib/apt" "$1/usr/share"' "$suite" "$work/layer.tar"
  find "$image_home" -name "redis-$suite-*.tar" -delete
  mv "$work/layer.tar" "$layer"
done
tar -C "$project" --owner=0 --group=0 --mode=u=rwX,go=rX --transform='s,^\.,app,S' -cf "$work/app.tar" .
jq -n --arg old "$image_home/redis-bookworm-$key.tar" --arg new "$image_home/redis-trixie-$key.tar" '
  {Env: ["PATH=/usr/local/bin:/usr/bin:/bin"]} as $config | [
    {names: ["docker.io/library/redis:7.0"], layers: [$old], config: $config},
    {names: ["docker.io/library/redis:8.0"], layers: [$new], config: $config},
    {names: ["docker.io/library/redis-operator:dev"], layers: $ARGS.positional, config: ($config + {Entrypoint: ["node", "/app/main.ts"]})}]' \
  --args "$image_home"/base-*.tar "$image_home"/nodejs-*.tar "$work/app.tar" | "$here/images/mkimage.py" "$work/images.tar"
is_running "$node_daemons/run/containerd.pid" || { echo "the node is not running, so the images were not loaded"; exit 0; }
/usr/bin/ctr -a "$containerd_sock" -n k8s.io images import "$work/images.tar" >/dev/null || die "could not import the images"
