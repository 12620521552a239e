#!/usr/bin/env bash
# Usage: node-start.sh [--no-images] [RELEASE]...
# Runs this host as a Kubernetes node of the cluster `node`. Starts the control plane, containerd, the kubelet, kube-proxy
# and CoreDNS, creates volumes, and loads the images of the given OpenStack releases. Requires root.
# Cleans up after a crashed run first, and skips daemons that are already running.
. "$(dirname "$0")/env.sh"
require_root
with_images=true
if [ "${1:-}" = --no-images ]; then with_images=false; shift; fi
dir=$(cluster_dir "$node_cluster")
"$here/deps.sh" node
"$here/build.sh" cluster node
if $with_images && [ "$test_images" != dockerfiles ]; then "$here/images/build.sh" "$@"; else "$here/images/build.sh" --pause; fi
if $with_images && [ "$test_images" = dockerfiles ]; then "$here/images/dockerfiles.sh"; fi
if ! is_running "$dir/run/containerd.pid"; then "$here/node-stop.sh" --cleanup; fi
"$here/start.sh" --name "$node_cluster" --for-node
trap '[ $? = 0 ] || "$here/node-stop.sh" >&2' EXIT
export KUBECONFIG=$dir/kubeconfigs/admin.kubeconfig
"$here/node-daemons.sh"
"$here/volumes.sh"
pids=$(for name in containerd kubelet kube-proxy coredns; do printf '{"%s": %s}\n' "$name" "$(cut -d' ' -f1 "$dir/run/$name.pid")"; done | jq -s add)
jq --argjson pids "$pids" --arg socket "$containerd_sock" --arg node "$node_name" '.pids += $pids | .node = $node | .containerd = $socket' "$dir/cluster.json" >"$dir/cluster.json.new"
mv "$dir/cluster.json.new" "$dir/cluster.json"
log_step "node ready    $dir/cluster.json"
echo "export KUBECONFIG=$KUBECONFIG"
