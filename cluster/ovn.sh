#!/usr/bin/env bash
# Usage: ovn.sh
# Unpacks Debian's Open vSwitch and OVN into the cache, and prints the directory. An installation would start their
# daemons on this host.
. "$(dirname "$0")/env.sh"
root=$oso_home/ovn
mkdir -p "$root"
exec 9>"$root/lock"
flock 9
if [ ! -f "$root/complete" ]; then
  cd "$root"
  packages=(openvswitch-common openvswitch-switch ovn-common ovn-central ovn-host)
  apt-get -qq update >&2
  mapfile -t missing < <(apt-get -s install --no-install-recommends "${packages[@]}" | awk '/^Inst / { print $2 }')
  apt-get -qq download "${packages[@]}" "${missing[@]}" >&2
  for file in *.deb; do dpkg --extract "$file" .; done
  rm ./*.deb
  touch complete
fi
echo "$root"
