#!/usr/bin/env bash
# Usage: examples/keystone.sh [up|down]
# Deploys MariaDB, Memcached and Keystone on the real node without the operator, and issues a token. Prints the elapsed
# time after each step.
here=$(cd "$(dirname "$0")/.." && pwd)
. "$here/env.sh"
dir=$(cluster_dir "$node_cluster")
export KUBECONFIG=$dir/kubeconfigs/admin.kubeconfig
k() { kubectl -n keystone-example "$@"; }

if [ "${1:-up}" = down ]; then
  kubectl delete namespace keystone-example --ignore-not-found --timeout=120s
  "$here/volumes.sh"
  exit
fi

generate_password() { openssl rand -hex 16; }
generate_key() { openssl rand -base64 32 | tr '+/' '-_'; }
manifests=$(umask 077; mktemp); trap 'rm -f "$manifests"' EXIT
sed -e "s/@ROOT_PASSWORD@/$(generate_password)/; s/@ADMIN_PASSWORD@/$(generate_password)/; s/@FERNET_0@/$(generate_key)/; s/@FERNET_1@/$(generate_key)/; s/@CREDENTIAL_0@/$(generate_key)/; s/@CREDENTIAL_1@/$(generate_key)/" \
  -e "s/@DB_PASSWORD@/$(generate_password)/g" "$here/examples/keystone.yaml" >"$manifests"
apply_step() { kubectl apply -f "$manifests" -l "step=$1" >/dev/null; }
fail_with_diagnostics() { k get pods; k describe pods "${@:2}" | tail -n 30; k logs --all-containers --tail=40 "${@:2}" || true; die "$1"; }
wait_for_rollout() { k rollout status "$1" --timeout=180s >/dev/null || fail_with_diagnostics "$1 is not ready" -l "app=$2"; log_step "$1 ready"; }
run_job() {
  local state deadline=$((SECONDS + 180))
  apply_step "$1"
  while [ $SECONDS -lt $deadline ]; do
    state=$(k get jobs -l "step=$1" -o jsonpath='{.items[*].status.conditions[?(@.status=="True")].type}')
    case $state in *Complete*) log_step "$1 done"; return;; *Failed*) break;; esac
    sleep 0.2
  done
  fail_with_diagnostics "$1 did not succeed: ${state:-still running}" -l "job-name=$(k get jobs -l "step=$1" -o jsonpath='{.items[0].metadata.name}')"
}

if k get secret keystone >/dev/null 2>&1; then die "the example is already deployed: run '$0 down' first"; fi
apply_step prepare; log_step "namespace and secrets"
apply_step mariadb; wait_for_rollout statefulset/mariadb mariadb; wait_for_rollout deployment/memcached memcached
run_job db-create
run_job db-sync
run_job bootstrap
apply_step api; wait_for_rollout deployment/keystone keystone
run_job token
k logs job/token
