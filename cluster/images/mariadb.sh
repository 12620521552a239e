#!/usr/bin/env bash
# Usage: images/mariadb.sh
# Builds mariadb-server:10.11 from Debian bookworm, unless it is cached, and imports it into the node's containerd.
# Kolla publishes this MariaDB version, and the upgrade tests start from it.
here=$(cd "$(dirname "$0")/.." && pwd)
. "$here/env.sh"
require_root
name=quay.io/openstack.kolla/mariadb-server:10.11
archive=$image_home/mariadb-10.11.tar
if [ ! -f "$archive" ]; then
  "$here/deps.sh" images
  work=$(mktemp -d -p "$image_home"); trap 'rm -rf "$work"' EXIT
  mmdebstrap --quiet --variant=minbase --mode=root --aptopt='APT::Install-Recommends "false"' --aptopt='Acquire::Retries "3"' \
    --include=dumb-init,python3,procps,socat,openssl,mariadb-server,mariadb-backup,galera-4 \
    --essential-hook='echo "mysql:x:42434:42434::/var/lib/mysql:/usr/sbin/nologin" >>"$1/etc/passwd"; echo "mysql:x:42434:" >>"$1/etc/group"' \
    --customize-hook='rm -rf "$1"/etc/mysql/* "$1"/var/lib/mysql/*; chown -R 42434:42434 "$1/etc/mysql" "$1/var/lib/mysql"' bookworm "$work/layer.tar"
  jq -n --arg name "$name" --arg layer "$work/layer.tar" '[{names: [$name], layers: [$layer], config: {User: "mysql", Entrypoint: ["dumb-init", "--"]}}]' | "$here/images/mkimage.py" "$archive"
fi
/usr/bin/ctr -a "$containerd_sock" -n k8s.io images import "$archive"
