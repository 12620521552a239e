#!/bin/sh
# ovsdb-server 3.1.0 from Debian 12, which holds OVN's databases, as a cluster of three. There are two orderly ways to end the
# leader, and only one hands the lead over: by `ovs-appctl exit` another member is told to take it; by SIGTERM, which is what
# container runtimes send, nobody is, and the others have no leader until their election timer is over.
# Seen: "exit: 1 told to take over", "SIGTERM: 0 told to take over".
# Fails when that changes. Needs Debian 12, with its lists of packages.
set -eu
folder=$(mktemp -d)
trap 'cat "$folder"/*/*.pid 2>/dev/null | xargs -r kill; rm -rf "$folder"' EXIT
cd "$folder"
apt-get download -qq openvswitch-common=3.1.0-2+deb12u1 openvswitch-switch=3.1.0-2+deb12u1 \
  libunbound8 libevent-2.1-7 libxdp1 libbpf1 libnuma1 2>/dev/null
for package in *.deb; do dpkg -x "$package" root; done
export PATH="$folder/root/usr/bin:$folder/root/usr/sbin:$PATH"
LD_LIBRARY_PATH=$(dirname "$(find "$folder/root" -name libunbound.so.8)")
export LD_LIBRARY_PATH
echo '{"name": "d", "tables": {"t": {"columns": {"c": {"type": "string"}}}}}' >schema

says() { ovs-appctl -t "$PWD/$1.ctl" cluster/status d | grep -q "$2"; }
soon() { for _ in $(seq 300); do "$@" && return; sleep 0.1; done; return 1; }
leads() { says b 'Role: leader' || says c 'Role: leader'; }

for way in exit SIGTERM; do
  mkdir "$folder/$way"
  cd "$folder/$way"
  export OVS_RUNDIR="$PWD"
  ovsdb-tool create-cluster a.db ../schema unix:a.raft
  for member in a b c; do
    [ $member = a ] || ovsdb-tool join-cluster $member.db d unix:$member.raft unix:a.raft
    ovsdb-server --detach --no-chdir -vconsole:off --log-file="$PWD/$member.log" --pidfile="$PWD/$member.pid" --unixctl="$PWD/$member.ctl" $member.db
    soon says $member 'Status: cluster member'
  done
  says a 'Role: leader'
  if [ $way = exit ]; then ovs-appctl -t "$PWD/a.ctl" exit; else kill -TERM "$(cat a.pid)"; fi
  soon leads
  echo "$way: $(cat b.log c.log | grep -c 'received leadership transfer') told to take over"
done | tee "$folder/seen"
grep -qx 'exit: 1 told to take over' "$folder/seen"
grep -qx 'SIGTERM: 0 told to take over' "$folder/seen"
