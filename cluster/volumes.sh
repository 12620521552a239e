#!/usr/bin/env bash
# Usage: volumes.sh [N]
# Creates N empty local PersistentVolumes (default 24) on node $NODE_NUMBER (default 1), and the default StorageClass
# "local". Running the script again wipes and recreates released volumes.
# Local volumes support fsGroup. Volumes from the host-path provisioner are owned by root, so non-root Pods cannot write to them.
. "$(dirname "$0")/env.sh"
require_root
dir=$(cluster_dir "$node_cluster")
export KUBECONFIG=$dir/kubeconfigs/admin.kubeconfig
volumes=$node_home/volumes count=${1:-24} prefix=vol
[ "$node_number" = 1 ] || prefix+=-$node_number
phases=$(kubectl get pv -o jsonpath='{range .items[*]}{.metadata.name}={.status.phase} {end}')
released=$(tr ' ' '\n' <<<"$phases" | sed -n "s/^\($prefix-[0-9]*\)=\(Released\|Failed\)$/\1/p")
# shellcheck disable=SC2086
[ -z "$released" ] || kubectl delete pv $released >/dev/null
{
  echo '{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}},
    provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}'
  for number in $(seq -w "$count"); do
    name=$prefix-$number
    [[ " $phases" == *" $name=Bound "* || " $phases" == *" $name=Available "* ]] && continue
    rm -rf "${volumes:?}/$name"; mkdir -p "$volumes/$name"
    echo ---
    echo "{apiVersion: v1, kind: PersistentVolume, metadata: {name: $name}, spec: {capacity: {storage: 20Gi}, accessModes: [ReadWriteOnce],
      persistentVolumeReclaimPolicy: Retain, storageClassName: local, local: {path: $volumes/$name},
      nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [$node_name]}]}]}}}}"
  done
} | kubectl apply --server-side --force-conflicts -f - >/dev/null
log_step "$count local volumes"
