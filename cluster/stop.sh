#!/usr/bin/env bash
# Usage: stop.sh [--name NAME] [--wipe]
# Stops the daemons that start.sh started for the cluster, identified by their PID files. --wipe also deletes the data.
. "$(dirname "$0")/env.sh"
name=dev wipe=false
while [ $# -gt 0 ]; do
  case $1 in --name) name=$2; shift;; --wipe) wipe=true;; *) die "unknown option $1";; esac
  shift
done
dir=$(cluster_dir "$name")
[ -d "$dir" ] || { echo "cluster $name does not exist"; exit 0; }
if $wipe && is_running "$dir/run/kube-apiserver.pid"; then   # the simulated volumes are directories under /tmp
  KUBECONFIG=$dir/kubeconfigs/admin.kubeconfig timeout 10 kubectl get pv -o jsonpath='{range .items[*]}{.spec.hostPath.path}{"\n"}{end}' 2>/dev/null \
    | { grep '^/tmp/hostpath_pv/[-0-9a-f]*$' || true; } | xargs -r rm -rf
fi
stop_daemons 10 kwok kube-scheduler kube-controller-manager
stop_daemons 2 kube-apiserver      # stateless, and a graceful shutdown would wait a minute for open watches
stop_daemons 10 etcd
if $wipe; then rm -rf "$dir"; log_step "removed $dir"; fi
