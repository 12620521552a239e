#!/usr/bin/env bash
# Usage: deps.sh [cluster|node|images|browser|python|programs|release|ceph|radosgw|buildah|capture|dns|firewall|physical-network|ldap|identity|volumes|vm|go]...
# Installs the missing Debian packages for the given targets. Defaults to cluster.
. "$(dirname "$0")/env.sh"

list_packages() {
  case $1 in
    browser) echo chromium fonts-dejavu-core;;
    cluster) echo openssl curl jq util-linux iproute2 ca-certificates;;
    node) echo openssl curl jq iproute2 runc containerd containernetworking-plugins iptables ipset conntrack;;
    images) echo mmdebstrap debian-archive-keyring gcc libc6-dev python3 jq util-linux curl unzip zstd;;
    ceph) echo ceph-mon ceph-mgr ceph-osd ceph-mds ceph-common python3-cephfs python3-rados python3-rbd qemu-utils qemu-block-extra jq;;
    volumes) echo qemu-utils util-linux;;
    radosgw) echo radosgw;;
    buildah) echo buildah;;
    capture) echo tcpdump;;
    dns) echo bind9-dnsutils;;
    firewall) echo iptables;;
    physical-network) echo ethtool iputils-ping openssh-client;;
    ldap) echo slapd openssl;;
    identity) echo python3-ldap apache2-bin libapache2-mod-auth-openidc nginx;;
    vm) echo mmdebstrap debian-archive-keyring e2fsprogs openssh-client util-linux;;
    go) echo golang-go;;
    release) echo skopeo jq;;
    python) echo python3-venv util-linux;;
    programs) echo age haproxy iproute2 jq memcached mariadb-server-core mariadb-client util-linux dumb-init procps openssl gcc python3-dev libssl-dev libpcre2-dev;;
    *) die "unknown target '$1'";;
  esac
}

missing=()
[ $# -gt 0 ] || set -- cluster
for target in "$@"; do
  for package in $(list_packages "$target"); do
    dpkg-query -W -f='${db:Status-Status}\n' "$package" 2>/dev/null | grep -x installed >/dev/null || missing+=("$package")
  done
done
[ ${#missing[@]} -gt 0 ] || exit 0

[ "$(id -u)" = 0 ] || die "root is required to install: ${missing[*]}"
echo "installing ${missing[*]}"
export DEBIAN_FRONTEND=noninteractive
# Without a configuration, the slapd package starts no daemon.
[[ " ${missing[*]} " != *" slapd "* ]] || echo 'slapd slapd/no_configuration boolean true' | debconf-set-selections
for attempt in 1 2 3; do
  if apt-get -qq -o Acquire::Retries=3 update \
    && apt-get -qq -y -o Acquire::Retries=3 -o DPkg::Lock::Timeout=120 install --no-install-recommends "${missing[@]}" >/dev/null; then
    exit 0
  fi
  echo "apt-get failed (attempt $attempt of 3)" >&2; sleep $((attempt * 5))
done
die "could not install: ${missing[*]}"
