#!/usr/bin/env bash
# gateway.sh DOMAIN...  - lets users of the cluster `node` in from outside: Gateway API with Traefik as its controller, the Gateway `public` in the namespace `gateways`, and beside it the network `oso-outside`, which leads to that gateway and nowhere else.
# Prints where the certificate of its authority lies. A command in that network: ip netns exec oso-outside COMMAND.
. "$(dirname "$0")/env.sh"
need_root
dir=$(cluster_dir "$node_cluster")
alive "$dir/run/kubelet.pid" || die "there is no node: node-start.sh"
export KUBECONFIG=$dir/kubeconfigs/admin.kubeconfig
{
  traefik=$("$here/tool.sh" traefik)
  definitions=$(module_dir traefik sigs.k8s.io/gateway-api)/config/crd/standard
  kubectl apply --server-side -f "$definitions"

  outside=oso-outside; address=10.90.0.1
  if ! ip netns pids $outside 2>/dev/null; then
    ip netns add $outside
    ip link add $outside type veth peer name eth0 netns $outside
    ip addr add $address/30 dev $outside; ip link set $outside up
    ip -n $outside addr add 10.90.0.2/30 dev eth0; ip -n $outside link set eth0 up; ip -n $outside link set lo up
  fi
  mkdir -p /etc/netns/$outside "$dir/gateway"
  names=$(for domain in "$@"; do for api in keystone glance placement neutron nova novnc; do echo "$api.$domain"; done; done)
  printf '127.0.0.1 localhost\n%s %s\n' $address "${names//$'\n'/ }" >/etc/netns/$outside/hosts
  : >/etc/netns/$outside/resolv.conf

  cd "$dir/gateway"
  [ -f ca.crt ] || openssl req -x509 -newkey ed25519 -nodes -days 30 -subj '/CN=Authority of a test' -keyout ca.key -out ca.crt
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
  # By default it ends whoever sends for a minute, as images take.
  spawn gateway "$traefik" --providers.kubernetesgateway --entrypoints.https.address=$address:443 \
    --entrypoints.https.transport.respondingtimeouts.readtimeout=0 --global.checknewversion=false --log.level=INFO
  taken() { kubectl get gateway public -n gateways -o jsonpath='{.status.conditions[?(@.type=="Programmed")].status}' | grep -qx True; }
  wait_for 60 "Gateway public" gateway taken
} >&2
echo "$dir/gateway/ca.crt"
