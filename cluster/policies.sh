#!/usr/bin/env bash
# Usage: policies.sh
# Enforces NetworkPolicies in the cluster `node` by running kube-router in firewall-only mode. node-stop.sh stops it.
. "$(dirname "$0")/env.sh"
require_root
dir=$(cluster_dir "$node_cluster")
is_running "$dir/run/kubelet.pid" || die "the node is not running: run node-start.sh first"
router=$("$here/tool.sh" kube-router)
sysctl -qw net.bridge.bridge-nf-call-iptables=1   # traffic between Pods on the same node crosses only the bridge
spawn policies "$router" --run-firewall=true --run-router=false --run-service-proxy=false --run-loadbalancer=false \
  --kubeconfig "$dir/kubeconfigs/admin.kubeconfig" --hostname-override "$node_name" --service-cluster-ip-range "$service_cidr" --iptables-sync-period 30s --health-port 0
has_firewall_rules() { iptables -S FORWARD | grep KUBE-ROUTER >/dev/null; }
wait_for 60 "NetworkPolicy firewall ready" policies has_firewall_rules
