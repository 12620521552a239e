#!/bin/sh -e
# Usage: existing-bridge.sh SCRIPT STEPS
# Starts a private Open vSwitch, and runs the shell code STEPS. Run it in new network, mount and PID namespaces.
# STEPS can call `configure MAPPINGS`, which runs SCRIPT (configure_node_network.sh) and prints the result.
script=$1
mount -t tmpfs none /run/openvswitch
cd /run/openvswitch
echo netdev >datapath
ovsdb-tool create conf.db
ovsdb-server conf.db --remote=punix:db.sock --detach --no-chdir
ovs-vsctl --no-wait init
ovs-vswitchd --detach --no-chdir
for n in 1 2; do ip link add "eth$n" type veth peer name "veth$n"; done

configure() {
  rm -f ready message
  HOST_IP=192.0.2.10 TUNNEL_INTERFACE='' CMS_OPTIONS='' READY_FILE=ready MAPPINGS=$1 sh -ec "$script" >/dev/null &
  until [ -e ready ] || [ -s message ]; do
    kill -0 $! || [ -e ready ] || [ -s message ]
    sleep 0.1
  done
  if [ -e ready ]; then ovs-vsctl get Open_vSwitch . external_ids:ovn-bridge-mappings; else cat message; fi
}
eval "$2"
