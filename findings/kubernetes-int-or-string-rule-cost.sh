#!/usr/bin/env bash
# kube-apiserver 1.31.4 ignores the maxLength of an int-or-string field when it estimates the cost of a CEL rule.
# It therefore rejects a CRD whose rule it accepts for a string field with the same maxLength.
#
# Observed:
#   string: accepted
#   int-or-string: estimated rule cost exceeds budget
#
# Requires micromamba, curl and openssl. Exits with 1 if the behavior has changed.
set -euo pipefail
work=$(mktemp -d)
trap '{ kill -9 $(jobs -p); wait; } 2>/dev/null; rm -rf "$work"' EXIT
cd "$work"
micromamba create -qy -p "$work/env" --override-channels -c conda-forge kubernetes-server=1.31.4 etcd=3.4.16 >/dev/null
openssl ecparam -name prime256v1 -genkey -noout -out key
echo 'token,admin,1,system:masters' >tokens
etcd=http://127.0.0.1:23791
env/bin/etcd --listen-client-urls $etcd --advertise-client-urls $etcd --listen-peer-urls http://127.0.0.1:23801 2>etcd.log &
env/bin/kube-apiserver --etcd-servers $etcd --bind-address 127.0.0.1 --secure-port 26443 --cert-dir . \
  --token-auth-file tokens --service-account-issuer test --service-account-key-file key \
  --service-account-signing-key-file key 2>apiserver.log &
request() { curl -sk --noproxy '*' -H 'Authorization: Bearer token' "https://127.0.0.1:26443$1" "${@:2}"; }
request /readyz -f --retry 120 --retry-delay 1 --retry-all-errors >/dev/null

# submit TYPE: submits a CRD with a list of sizes that have this type, and prints the result.
submit() {
  request '/apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All' \
    -H 'Content-Type: application/yaml' -w 'HTTP %{http_code}' --data-binary @- <<YAML |
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: disks.example.org }
spec:
  group: example.org
  scope: Namespaced
  names: { kind: Disk, plural: disks }
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties:
            sizes:
              type: array
              maxItems: 128
              items:
                $1
                maxLength: 32
                x-kubernetes-validations: [{ rule: 'isQuantity(self)' }]
YAML
    sed 's/HTTP 201/accepted/' | grep -oE 'accepted$|estimated rule cost exceeds budget' | sort -u
}
result=$(echo "string: $(submit 'type: string')"; echo "int-or-string: $(submit 'x-kubernetes-int-or-string: true')")
echo "$result"
[ "$result" = $'string: accepted\nint-or-string: estimated rule cost exceeds budget' ]
