#!/usr/bin/env bash
# Usage: node-daemons.sh
# Starts containerd, the kubelet, kube-proxy and CoreDNS for node $NODE_NUMBER in the current namespaces. Skips daemons
# that are already running. Called by node-start.sh and node-join.sh.
. "$(dirname "$0")/env.sh"
cluster=$(cluster_dir "$node_cluster") dir=$node_daemons
export KUBECONFIG=$cluster/kubeconfigs/admin.kubeconfig
mkdir -p "$node_home"/{cni,kubelet,containerd,volumes,log} "$containerd_run"

# --- Debian's containerd, with a dedicated socket, root directory and network ---
ranges='' routes=''
for cidr in ${pod_cidr//,/ }; do
  if [[ $cidr = *:* ]]; then gateway=$node_ipv6 everything=::/0; else gateway=$node_ipv4 everything=0.0.0.0/0; fi
  ranges+="${ranges:+, }[{\"subnet\": \"$cidr\", \"rangeStart\": \"${gateway}0\", \"gateway\": \"$gateway\"}]"
  routes+="${routes:+, }{\"dst\": \"$everything\"}"
done
cat >"$node_home/cni/10-bridge.conflist" <<C
{"cniVersion": "0.4.0", "name": "$bridge", "plugins": [
  {"type": "bridge", "bridge": "$bridge", "isGateway": true, "hairpinMode": true, "ipMasq": false,
   "ipam": {"type": "host-local", "dataDir": "$node_home/ipam", "ranges": [$ranges], "routes": [$routes]}},
  {"type": "portmap", "capabilities": {"portMappings": true}}]}
C
cat >"$node_home/containerd.toml" <<C
version = 2
root = "$node_home/containerd"
state = "$containerd_run"
[grpc]
  address = "$containerd_sock"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "openstack-operator.dev/pause:1"
  restrict_oom_score_adj = true   # lowering the score requires CAP_SYS_RESOURCE, which the host might lack
  [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
    runtime_type = "io.containerd.runc.v2"
    [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]
      Root = "$containerd_run/runc"   # lets node-stop.sh find only the containers of this node
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "/usr/lib/cni"
    conf_dir = "$node_home/cni"
C
# Make /run/netns a mount point now. Otherwise, a later "ip netns add" would hide the entries of running Pods.
ip netns add oso-prepare; ip netns delete oso-prepare
for path in "${node_state_paths[@]}"; do
  mkdir -p "$node_home/host$path" "$path"
  [ "$path" -ef "$node_home/host$path" ] || mount --bind "$node_home/host$path" "$path"
done
mount --make-shared /var/lib/nova   # mount propagation from a Pod to its node requires a shared mount
PATH=/usr/sbin:/usr/bin:/sbin:/bin spawn containerd /usr/bin/containerd -c "$node_home/containerd.toml"
wait_for 30 "containerd ready" containerd /usr/bin/ctr -a "$containerd_sock" version
"$here/images/load.sh"

# --- kubelet, kube-proxy, DNS ---
ensure_serving_cert() {
  [ -f "$1.crt" ] && return
  openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$1.key" 2>/dev/null
  openssl req -new -key "$1.key" -subj "/O=system:nodes/CN=system:node:$node_name" | openssl x509 -req -CA "$cluster/pki/ca.crt" -CAkey "$cluster/pki/ca.key" \
    -set_serial "0x$(openssl rand -hex 8)" -days 3650 -extfile <(echo extendedKeyUsage=serverAuth; echo "subjectAltName=DNS:$node_name,IP:$node_ip") -out "$1.crt" 2>/dev/null
}
serving=$cluster/pki/$node_name
ensure_serving_cert "$serving"
create_kubeconfig() { "$here/user-kubeconfig.sh" --name "$node_cluster" "$@"; }
kubelet=$(create_kubeconfig "system:node:$node_name" system:nodes)
proxy=$(create_kubeconfig system:kube-proxy)
dns=$(create_kubeconfig coredns system:masters)
printf 'nameserver %s\n' "$node_ip" >"$node_home/resolv.conf"
cat >"$node_home/Corefile" <<C
.:53 {
  bind $node_ip
  errors
  cache 5
  kubernetes cluster.local in-addr.arpa ip6.arpa {
    kubeconfig $dns $node_cluster
    pods insecure
    ttl 5
  }
}
C
cat >"$node_home/kubelet.yaml" <<C
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
address: "$node_ip"
port: 10250
healthzBindAddress: 127.0.0.1
authentication: {anonymous: {enabled: false}, webhook: {enabled: true}, x509: {clientCAFile: $cluster/pki/ca.crt}}
authorization: {mode: Webhook}
tlsCertFile: $serving.crt
tlsPrivateKeyFile: $serving.key
cgroupDriver: cgroupfs
cgroupRoot: /
failCgroupV1: false
failSwapOn: false
enforceNodeAllocatable: [pods]
containerRuntimeEndpoint: unix://$containerd_sock
clusterDNS: ["$node_ip"]
clusterDomain: cluster.local
resolvConf: $node_home/resolv.conf
podLogsDir: $node_home/log
volumePluginDir: $node_home/kubelet/volumeplugins
evictionHard: {memory.available: 200Mi}
imageGCHighThresholdPercent: 100
imageMaximumGCAge: 0s
maxPods: 110
serializeImagePulls: false
nodeStatusUpdateFrequency: 5s
C
spawn coredns "$bin/coredns" -conf "$node_home/Corefile"
spawn kubelet "$bin/kubelet" --config "$node_home/kubelet.yaml" --kubeconfig "$kubelet" --root-dir "$node_home/kubelet" --hostname-override "$node_name" --node-ip "$node_ips" --v=2
spawn kube-proxy "$bin/kube-proxy" --kubeconfig "$proxy" --proxy-mode iptables --hostname-override "$node_name" --cluster-cidr "$pods_cidr" \
  --conntrack-max-per-core 0 --healthz-bind-address 127.0.0.1:10256 --metrics-bind-address 127.0.0.1:10249
wait_for 60 "kubelet ready" kubelet curl -fs --max-time 2 http://127.0.0.1:10248/healthz
is_node_ready() { kubectl get node "$node_name" -o jsonpath='{.status.conditions[?(@.type=="Ready")].status}' | grep -x True >/dev/null; }
wait_for 90 "node $node_name Ready" kubelet is_node_ready
wait_for 30 "DNS ready" coredns timeout 2 bash -c "exec 3<>/dev/tcp/$node_ip/53"
wait_for 30 "kube-proxy ready" kube-proxy curl -fs --max-time 2 http://127.0.0.1:10256/healthz
