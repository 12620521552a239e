apiVersion: v1
kind: Node
metadata:
  name: NODE_NAME
  labels: {type: kwok, kubernetes.io/hostname: NODE_NAME, kubernetes.io/os: linux, kubernetes.io/arch: amd64}
  annotations: {node.alpha.kubernetes.io/ttl: "0", kwok.x-k8s.io/node: fake}
status:
  allocatable: {cpu: "64", memory: 512Gi, ephemeral-storage: 1Ti, pods: "1000"}
  capacity: {cpu: "64", memory: 512Gi, ephemeral-storage: 1Ti, pods: "1000"}
