#!/usr/bin/env bash
# Usage: gateway.sh DOMAIN...
# Sets up external access to the cluster `node`. Installs the Gateway API CRDs, starts Traefik as the controller, and
# creates the Gateway `public` in the namespace `gateways`. Prints the path of the CA certificate.
# Also creates the network namespace `oso-external`, which can reach only the Gateway. To run a command in it:
#   ip netns exec oso-external COMMAND
. "$(dirname "$0")/env.sh"
require_root
dir=$(cluster_dir "$node_cluster")
is_running "$dir/run/kubelet.pid" || die "the node is not running: run node-start.sh first"
export KUBECONFIG=$dir/kubeconfigs/admin.kubeconfig
{
  traefik=$("$here/tool.sh" traefik)
  crds=$(module_dir gateway-api sigs.k8s.io/gateway-api)/config/crd/standard
  kubectl apply --server-side -f "$crds"

  client_netns=oso-external; address=10.90.0.1
  if ! ip netns pids $client_netns 2>/dev/null; then
    ip netns add $client_netns
    ip link add $client_netns type veth peer name eth0 netns $client_netns
    ip addr add $address/30 dev $client_netns; ip link set $client_netns up
    ip -n $client_netns addr add 10.90.0.2/30 dev eth0; ip -n $client_netns link set eth0 up; ip -n $client_netns link set lo up
  fi
  mkdir -p /etc/netns/$client_netns "$dir/gateway"
  names=$(for domain in "$@"; do for api in keystone glance placement neutron nova novnc cinder barbican designate heat manila octavia horizon; do echo "$api.$domain"; done; done)
  printf '127.0.0.1 localhost\n%s %s\n' $address "${names//$'\n'/ }" >/etc/netns/$client_netns/hosts
  : >/etc/netns/$client_netns/resolv.conf

  cd "$dir/gateway"
  [ -f ca.crt ] || openssl req -x509 -newkey ed25519 -nodes -days 30 -subj '/CN=Test CA' -addext keyUsage=critical,keyCertSign -keyout ca.key -out ca.crt
  openssl req -newkey rsa:2048 -nodes -subj '/CN=public' -keyout tls.key -out tls.csr
  openssl x509 -req -in tls.csr -CA ca.crt -CAkey ca.key -days 30 -out tls.crt -extfile <(printf 'subjectAltName=%s' "$(printf ',DNS:*.%s' "$@" | cut -c 2-)")
  kubectl create namespace gateways --dry-run=client -o yaml | kubectl apply -f -
  kubectl create secret tls public -n gateways --cert=tls.crt --key=tls.key --dry-run=client -o yaml | kubectl apply -f -
  kubectl apply -f - <<END
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: { name: traefik }
spec: { controllerName: traefik.io/gateway-controller }
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: { name: public, namespace: gateways }
spec:
  gatewayClassName: traefik
  listeners:
    - name: https
      port: 443
      protocol: HTTPS
      tls: { certificateRefs: [{ name: public }] }
      allowedRoutes: { namespaces: { from: All } }
END
  # Disable Traefik's default read timeout of one minute, because image uploads can take longer.
  spawn gateway "$traefik" --providers.kubernetesgateway --entrypoints.https.address=$address:443 \
    --entrypoints.https.transport.respondingtimeouts.readtimeout=0 --global.checknewversion=false --log.level=INFO
  is_programmed() { kubectl get gateway public -n gateways -o jsonpath='{.status.conditions[?(@.type=="Programmed")].status}' | grep -x True >/dev/null; }
  wait_for 60 "Gateway public" gateway is_programmed
} >&2
echo "$dir/gateway/ca.crt"
