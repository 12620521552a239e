#!/usr/bin/env bash
# policies.sh  - has the NetworkPolicies of the cluster `node` enforced, by kube-router's firewall alone, until node-stop.sh.
. "$(dirname "$0")/env.sh"
need_root
dir=$(cluster_dir "$node_cluster")
alive "$dir/run/kubelet.pid" || die "there is no node: node-start.sh"
export DEBIAN_FRONTEND=noninteractive
command -v ipset >/dev/null || apt-get install -qq -y ipset >/dev/null
router=$("$here/tool.sh" kube-router)
sysctl -qw net.bridge.bridge-nf-call-iptables=1   # Pods of one node reach each other by its bridge
spawn policies "$router" --run-firewall=true --run-router=false --run-service-proxy=false --run-loadbalancer=false \
  --kubeconfig "$dir/kubeconfigs/admin.kubeconfig" --hostname-override "$node_name" --service-cluster-ip-range "$service_cidr" --iptables-sync-period 30s --health-port 0
guards() { iptables -S FORWARD | grep -q KUBE-ROUTER; }
wait_for 60 "firewall of NetworkPolicies" policies guards
