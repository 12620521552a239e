#!/usr/bin/env bash
# Usage: cert-manager.sh
# Installs the cert-manager CRDs in the cluster `node` and starts the cert-manager controllers. node-stop.sh stops them.
. "$(dirname "$0")/env.sh"
dir=$(cluster_dir "$node_cluster")
is_running "$dir/run/kubelet.pid" || die "the node is not running: run node-start.sh first"
export KUBECONFIG=$dir/kubeconfigs/admin.kubeconfig
controllers=$("$here/tool.sh" cert-manager)
crds=$(module_dir cert-manager github.com/cert-manager/cert-manager)/deploy/crds
kubectl apply --server-side -f "$crds"
kubectl wait --for=condition=Established -f "$crds"
spawn cert-manager "$controllers"
wait_for 60 "cert-manager" cert-manager grep -q 'controllers started' "$dir/log/cert-manager.log"
