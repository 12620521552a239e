#!/usr/bin/env bash
# Usage: start.sh [--name NAME] [--kwok N] [--for-node]
# Starts a Kubernetes control plane on the loopback interface with N simulated nodes (default 1), and waits until it is
# ready. All state is in one directory, which contains the cluster.json that tests read. Running the script again starts
# any stopped daemons and keeps the data.
# node-start.sh uses --for-node: the API server listens on the node's bridge so that Pods can reach it, and no nodes are simulated.
. "$(dirname "$0")/env.sh"
name=dev kwok_nodes=1 address=127.0.0.1 for_node=false
while [ $# -gt 0 ]; do
  case $1 in
    --name) name=$2; shift;;
    --kwok) kwok_nodes=$2; shift;;
    --for-node) for_node=true address=$node_ip kwok_nodes=0;;
    *) die "unknown option $1 (see the usage comment in $0)";;
  esac
  shift
done
dir=$(cluster_dir "$name")
"$here/deps.sh" cluster
"$here/build.sh" cluster
mkdir -p "$dir"/{pki,kubeconfigs,run,log}; chmod 700 "$dir"
exec 9>"$clusters/.lock"; flock 9      # prevents concurrent runs from choosing the same ports
trap '[ $? = 0 ] || "$here/stop.sh" --name "$name" >&2' EXIT

# --- Reserve ten consecutive ports that are free and not assigned to another cluster. Restarts reuse them. ---
is_port_range_in_use() { ss -Hltn "sport >= :$1 and sport < :$(($1 + 10))" | grep . >/dev/null; }
is_any_daemon_running() { for file in "$dir"/run/*.pid; do ! is_running "$file" || return 0; done; return 1; }
if ! is_any_daemon_running && { [ ! -f "$dir/ports" ] || is_port_range_in_use "$(cat "$dir/ports")"; }; then
  rm -f "$dir/ports"
  for ((base = 16440; base < 20000; base += 10)); do
    grep -qsx "$base" "$clusters"/*/ports || is_port_range_in_use "$base" || break
  done
  echo "$base" >"$dir/ports"
fi
flock -u 9
base=$(cat "$dir/ports")
etcd_port=$((base + 1)) peer_port=$((base + 2)) server_port=$((base + 3)) manager_port=$((base + 4)) scheduler_port=$((base + 5)) kwok_port=$((base + 6))
server=https://$address:$server_port
[[ $address != *:* ]] || server=https://[$address]:$server_port

! $for_node || add_bridge "$bridge" "$node_ipv4"
if $for_node && [ "$IP_FAMILIES" != IPv4 ]; then
  ip addr replace "$node_ipv6/64" dev "$bridge" nodad
  ip route replace fd00:96::/112 dev "$bridge"   # Pods on the host network need a route to the Services
fi

etcd=http://127.0.0.1:$etcd_port
# Without progress notifications, the watch of an unused kind gets no bookmarks. kubeadm sets the same interval.
spawn etcd "$bin/etcd" --name "$name" --data-dir "$dir/etcd" --log-level warn --unsafe-no-fsync --watch-progress-notify-interval 5s \
  --listen-client-urls "$etcd" --advertise-client-urls "$etcd" \
  --listen-peer-urls "http://127.0.0.1:$peer_port" --initial-advertise-peer-urls "http://127.0.0.1:$peer_port" \
  --initial-cluster "$name=http://127.0.0.1:$peer_port"

# --- Generate missing keys and certificates. ---
pki=$dir/pki
generate_key() { openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$1" 2>/dev/null; }
ensure_serving_cert() { # FILE SUBJECT SUBJECT_ALT_NAMES
  [ -f "$pki/$1.crt" ] || {
    generate_key "$pki/$1.key"
    openssl req -new -key "$pki/$1.key" -subj "$2" | openssl x509 -req -CA "$pki/ca.crt" -CAkey "$pki/ca.key" -set_serial "0x$(openssl rand -hex 8)" -days 3650 \
      -extfile <(echo "extendedKeyUsage=serverAuth,clientAuth"; echo "subjectAltName=$3") -out "$pki/$1.crt" 2>/dev/null
  }
}
if [ ! -f "$pki/ca.crt" ]; then
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 -subj "/CN=$name-ca" -keyout "$pki/ca.key" -out "$pki/ca.new" 2>/dev/null
  mv "$pki/ca.new" "$pki/ca.crt"
fi
[ -f "$pki/sa.pub" ] || { generate_key "$pki/sa.key"; openssl pkey -in "$pki/sa.key" -pubout -out "$pki/sa.pub"; }
ensure_serving_cert apiserver /CN=kube-apiserver "DNS:localhost,DNS:kubernetes,DNS:kubernetes.default,DNS:kubernetes.default.svc,DNS:kubernetes.default.svc.cluster.local,IP:127.0.0.1,IP:$node_ip,IP:$service_ip"
create_user() { "$here/user-kubeconfig.sh" --name "$name" --server "$server" "$@" >/dev/null; }
create_user admin system:masters
create_user system:kube-controller-manager
create_user system:kube-scheduler
create_user kwok system:masters
create_user kube-apiserver system:masters     # client certificate for kubelet logs and exec requests

wait_for 20 "etcd ready" etcd curl -fs --max-time 2 "$etcd/health"
reconciler=lease; [ "$address" != 127.0.0.1 ] || reconciler=none     # Endpoints must not contain a loopback address
is_running "$dir/run/kube-apiserver.pid" || rm -f "$dir"/audit*.log       # start a new audit log for each run
# MutatingAdmissionPolicy is a beta API before Kubernetes 1.36, and is disabled by default.
policy_api=admissionregistration.k8s.io/v1 policy_flags=()
if [ "$("$bin/kube-apiserver" --version | cut -d. -f2)" -lt 36 ]; then
  policy_api+=beta1
  policy_flags=(--feature-gates MutatingAdmissionPolicy=true --runtime-config "$policy_api=true")
fi
spawn kube-apiserver "$bin/kube-apiserver" "${policy_flags[@]}" --etcd-servers "$etcd" --bind-address "$address" --secure-port "$server_port" \
  --endpoint-reconciler-type "$reconciler" --tls-cert-file "$pki/apiserver.crt" --tls-private-key-file "$pki/apiserver.key" \
  --client-ca-file "$pki/ca.crt" --authorization-mode Node,RBAC --enable-admission-plugins NodeRestriction --allow-privileged=true \
  --service-cluster-ip-range "$service_cidr" --service-account-issuer https://kubernetes.default.svc \
  --service-account-key-file "$pki/sa.pub" --service-account-signing-key-file "$pki/sa.key" \
  --kubelet-client-certificate "$pki/kube-apiserver.crt" --kubelet-client-key "$pki/kube-apiserver.key" \
  --kubelet-certificate-authority "$pki/ca.crt" --kubelet-preferred-address-types InternalIP \
  --audit-policy-file "$here/audit-policy.yaml" --audit-log-path "$dir/audit.log" --audit-log-maxsize 4096
is_healthy() { curl -fsk --max-time 2 "$1"; }
wait_for 60 "kube-apiserver ready" kube-apiserver is_healthy "$server/readyz"

manager=$dir/kubeconfigs/system_kube-controller-manager.kubeconfig
spawn kube-controller-manager "$bin/kube-controller-manager" --kubeconfig "$manager" --authentication-kubeconfig "$manager" --authorization-kubeconfig "$manager" \
  --bind-address 127.0.0.1 --secure-port "$manager_port" --leader-elect=false --use-service-account-credentials \
  --service-account-private-key-file "$pki/sa.key" --root-ca-file "$pki/ca.crt" \
  --cluster-signing-cert-file "$pki/ca.crt" --cluster-signing-key-file "$pki/ca.key" \
  --kube-api-qps 400 --kube-api-burst 800 --enable-hostpath-provisioner
scheduler=$dir/kubeconfigs/system_kube-scheduler.kubeconfig
spawn kube-scheduler "$bin/kube-scheduler" --kubeconfig "$scheduler" --authentication-kubeconfig "$scheduler" --authorization-kubeconfig "$scheduler" \
  --bind-address 127.0.0.1 --secure-port "$scheduler_port" --leader-elect=false --kube-api-qps 400 --kube-api-burst 800
export KUBECONFIG=$dir/kubeconfigs/admin.kubeconfig
if [ "$kwok_nodes" -gt 0 ]; then
  spawn kwok "$bin/kwok" --kubeconfig "$dir/kubeconfigs/kwok.kubeconfig" --manage-all-nodes=false --manage-nodes-with-label-selector type=kwok \
    --cidr 10.77.0.0/16 --node-ip 10.76.0.1 --node-lease-duration-seconds 40 --server-address "127.0.0.1:$kwok_port" --config "$here/kwok/stages.yaml"
  {
    sed "s|admissionregistration.k8s.io/v1\$|$policy_api|" "$here/kwok/storage.yaml" "$here/kwok/faults.yaml"
    for ((i = 0; i < kwok_nodes; i++)); do echo ---; sed "s/NODE_NAME/kwok-$i/g" "$here/kwok/node.yaml"; done
  } | kubectl apply --server-side --force-conflicts -f - >/dev/null
fi
wait_for 60 "kube-controller-manager ready" kube-controller-manager is_healthy "https://127.0.0.1:$manager_port/healthz"
wait_for 60 "kube-scheduler ready" kube-scheduler is_healthy "https://127.0.0.1:$scheduler_port/healthz"
[ "$kwok_nodes" = 0 ] || wait_for 60 "$kwok_nodes simulated node(s) Ready" kwok kubectl wait --for=condition=Ready node -l type=kwok --timeout=20s
wait_for 30 "namespace default ready" kube-controller-manager kubectl -n default get serviceaccount default
if [ "$kwok_nodes" -gt 0 ]; then   # a new admission policy takes effect after a delay, so probe it in an unused namespace
  kubectl annotate --overwrite namespace kube-public sim/probe=on >/dev/null
  is_fault_policy_active() { kubectl -n kube-public run probe --image=none --dry-run=server -o yaml | grep sim/probe >/dev/null; }
  wait_for 30 "fault injection policy active" kube-apiserver is_fault_policy_active
fi

print_pid() { if is_running "$dir/run/$1.pid"; then cut -d' ' -f1 "$dir/run/$1.pid"; else echo null; fi; }
jq -n --arg name "$name" --arg dir "$dir" --arg server "$server" --arg version "$("$bin/kube-apiserver" --version)" --arg bin "$bin" \
  --arg simulated "$kwok_nodes" --argjson realNode "$for_node" \
  --argjson pids "$(for n in etcd kube-apiserver kube-controller-manager kube-scheduler kwok; do printf '{"%s": %s}\n' "$n" "$(print_pid $n)"; done | jq -s add)" \
  '{name: $name, dir: $dir, server: $server, version: ($version | ltrimstr("Kubernetes ")), ca: "\($dir)/pki/ca.crt",
    kubeconfig: "\($dir)/kubeconfigs/admin.kubeconfig", kubeconfigs: "\($dir)/kubeconfigs", auditLog: "\($dir)/audit.log", logs: "\($dir)/log",
    bin: $bin, simulatedNodes: ($simulated | tonumber), realNode: $realNode, pids: $pids}' >"$dir/cluster.json.new"
mv "$dir/cluster.json.new" "$dir/cluster.json"
log_step "cluster $name ready    $dir/cluster.json"
echo "export KUBECONFIG=$KUBECONFIG"
