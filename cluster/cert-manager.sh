#!/usr/bin/env bash
# cert-manager.sh  - installs the kinds of cert-manager in the cluster `node`, and runs its controllers until node-stop.sh.
. "$(dirname "$0")/env.sh"
dir=$(cluster_dir "$node_cluster")
alive "$dir/run/kubelet.pid" || die "there is no node: node-start.sh"
export KUBECONFIG=$dir/kubeconfigs/admin.kubeconfig
controllers=$("$here/tool.sh" cert-manager)
definitions=$(module_dir cert-manager github.com/cert-manager/cert-manager)/deploy/crds
kubectl apply --server-side -f "$definitions"
kubectl wait --for=condition=Established -f "$definitions"
spawn cert-manager "$controllers"
wait_for 60 "cert-manager" cert-manager grep -q 'controllers run' "$dir/log/cert-manager.log"
