# Overrides for the operator image. By default, the chart runs the image of its own release, by digest.
image:
  # Set only the repository to pull the image of the release from a mirror.
  repository: ''
  # A tag or a digest pins the image, also across chart upgrades. The digest takes precedence.
  tag: ''
  digest: ''
# Secrets with which nodes pull it: [{name: …}].
imagePullSecrets: []

# One leads, the others have their caches warm and take over.
replicas: 2
# MiB. Half of the limit is for objects of JavaScript; docs/configure/resources.md says how much a cloud takes.
memory:
  request: 128
  limit: 384
cpuRequest: 50m
priorityClassName: ''
nodeSelector: {}
tolerations: []

# Cluster: clouds of all namespaces. Namespace: of that of this release alone, by a Role; it has no right anywhere else.
scope: Cluster

# What clouds run.
clouds:
  # Release of OpenStack for new clouds; empty: the newest that is supported for long. What exists stays at its release.
  release: ''
  # Where images come from, and the second half of their tags.
  imagePrefix: quay.io/openstack.kolla
  distro: ubuntu-noble
  # What may run besides: images, or what they begin with, each with its registry.
  allowedImages: []
  # Secret for pulling images, in each cloud's namespace.
  pullSecret: ''
  # Parts that need root on nodes (Open vSwitch, libvirt), in namespaces that enforce Pod Security `privileged`.
  allowPrivileged: false

# Of the operator's Pods: metrics are for namespaces with the label `metrics: enabled`.
networkPolicy: true
# More flags: `--log-level=debug`.
extraArgs: []
