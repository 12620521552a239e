#!/bin/sh
# ovsdb-server 3.1.0 from Debian 12, which stores the OVN databases, does not transfer Raft leadership on SIGTERM.
# In a three-member cluster, `ovs-appctl exit` transfers leadership to another member. After SIGTERM, which container
# runtimes send, the cluster has no leader until the election timer expires.
# Observed output: "exit: 1 leadership transfer(s)", "SIGTERM: 0 leadership transfer(s)".
# This script fails if the behavior changes. Requires Debian 12 with up-to-date APT package lists.
set -eu
workdir=$(mktemp -d)
trap 'cat "$workdir"/*/*.pid 2>/dev/null | xargs -r kill; rm -rf "$workdir"' EXIT
cd "$workdir"
apt-get download -qq openvswitch-common=3.1.0-2+deb12u1 openvswitch-switch=3.1.0-2+deb12u1 \
  libunbound8 libevent-2.1-7 libxdp1 libbpf1 libnuma1 2>/dev/null
for package in *.deb; do dpkg -x "$package" root; done
export PATH="$workdir/root/usr/bin:$workdir/root/usr/sbin:$PATH"
LD_LIBRARY_PATH=$(dirname "$(find "$workdir/root" -name libunbound.so.8)")
export LD_LIBRARY_PATH
echo '{"name": "d", "tables": {"t": {"columns": {"c": {"type": "string"}}}}}' >schema

has_status() { ovs-appctl -t "$PWD/$1.ctl" cluster/status d | grep -q "$2"; }
retry() { for _ in $(seq 300); do "$@" && return; sleep 0.1; done; return 1; }
has_new_leader() { has_status b 'Role: leader' || has_status c 'Role: leader'; }

for method in exit SIGTERM; do
  mkdir "$workdir/$method"
  cd "$workdir/$method"
  export OVS_RUNDIR="$PWD"
  ovsdb-tool create-cluster a.db ../schema unix:a.raft
  for member in a b c; do
    [ $member = a ] || ovsdb-tool join-cluster $member.db d unix:$member.raft unix:a.raft
    ovsdb-server --detach --no-chdir -vconsole:off --log-file="$PWD/$member.log" --pidfile="$PWD/$member.pid" --unixctl="$PWD/$member.ctl" $member.db
    retry has_status $member 'Status: cluster member'
  done
  has_status a 'Role: leader'
  if [ $method = exit ]; then ovs-appctl -t "$PWD/a.ctl" exit; else kill -TERM "$(cat a.pid)"; fi
  retry has_new_leader
  echo "$method: $(cat b.log c.log | grep -c 'received leadership transfer') leadership transfer(s)"
done | tee "$workdir/results"
grep -qx 'exit: 1 leadership transfer(s)' "$workdir/results"
grep -qx 'SIGTERM: 0 leadership transfer(s)' "$workdir/results"
