# Overrides for the operator image. By default, the chart uses the image of its own release, pinned by digest.
image:
  # Repository of the operator image. To pull the released image from a mirror, set only this value.
  repository: ''
  # Tag of the operator image. If set, chart upgrades do not change the image.
  tag: ''
  # Digest of the operator image. Takes precedence over `image.tag`. If set, chart upgrades do not change the image.
  digest: ''
  # Pull policy of the operator image.
  pullPolicy: IfNotPresent
# Secrets for pulling the operator image, such as `[{name: registry-credentials}]`.
imagePullSecrets: []

crds:
  # Whether Helm installs and upgrades the CRDs. If false, apply them yourself before each installation or upgrade. Helm
  # never deletes the CRDs, even if you change this value to false.
  enabled: true

# Number of operator Pods. One Pod is the leader, and the others are on standby.
replicas: 2
# Resource requests and limits of the operator container. Each entry takes precedence over `memory` and `cpuRequest`.
# The memory limit must be at least 256Mi, with the unit Mi, Gi, M or G. The JavaScript heap is limited to half of it.
resources: {}
memory:
  # Default memory request of the operator container, in MiB.
  request: 128
  # Default memory limit of the operator container, in MiB.
  limit: 768
# Default CPU request of the operator container.
cpuRequest: 50m
# Name of the PriorityClass for the operator Pods.
priorityClassName: ''
# Node selector for the operator Pods.
nodeSelector: {}
# Tolerations for the operator Pods.
tolerations: []
# Affinity rules for the operator Pods. The Pods prefer nodes that are not compute nodes, unless you set your own
# preferred node affinity.
affinity: {}
# Topology spread constraints for the operator Pods. If empty, the scheduler prefers to place them on different nodes.
topologySpreadConstraints: []
# Additional labels for the operator Pods. Must not contain `app.kubernetes.io/name`.
podLabels: {}
# Annotations for the operator Pods.
podAnnotations: {}
# Annotations for the operator's Deployment.
deploymentAnnotations: {}
# Update strategy of the operator's Deployment. If empty, Kubernetes performs a rolling update.
strategy: {}
# Security context of the operator Pods. If set, it replaces the default, which runs the operator as user 65532.
podSecurityContext: {}
# Security context of the operator container. If set, it replaces the default, which drops all privileges.
containerSecurityContext: {}
# Additional environment variables for the operator container. Must not contain `ALLOWED_IMAGES` or `NODE_OPTIONS`.
extraEnv: []
# Volumes for the operator Pods.
volumes: []
# Volume mounts for the operator container.
volumeMounts: []

# Namespaces that the operator manages. `Cluster` manages all enabled namespaces. `Namespace` manages only the namespace
# of the Helm release, and grants the operator no permissions outside it.
scope: Cluster

# Settings for the OpenStack services that the operator deploys.
clouds:
  # Default OpenStack release for new control planes. Existing control planes keep their release. If empty, the operator
  # uses the latest SLURP (skip-level upgrade) release that it supports.
  release: ''
  # Registry and path of the OpenStack images.
  imagePrefix: quay.io/openstack.kolla
  # Base distribution of the OpenStack images: `ubuntu`, `debian` or `rocky`. The version in the image tag follows from
  # the OpenStack release. The operator selects Arm images for Arm nodes. To always use them, append `-aarch64`.
  distro: ubuntu
  # Images or image prefixes that are allowed in addition to `clouds.imagePrefix`. Include the registry in each entry.
  allowedImages: []
  # Name of the Secret for pulling the OpenStack images. The Secret must exist in the namespace of each control plane.
  pullSecret: ''
  # Whether to run the privileged Pods that compute and network nodes require, such as libvirt and Open vSwitch. The
  # namespace of the control plane must also enforce the `privileged` Pod Security level.
  allowPrivileged: false
  # Keystone roles that an OpenStackInventory may grant in addition to `reader`, `member` and `manager`. The roles `admin`
  # and `service` apply to the whole cloud.
  allowedRoles: []
  # Names of the environment variables that `spec.overrides` may set. Variables such as `PYTHONPATH` and `LD_PRELOAD` let a
  # user run code in the containers, including the privileged ones.
  allowedEnv: []

# Whether to create a NetworkPolicy for the operator Pods. The policy allows access to the metrics only from namespaces
# with the label `metrics: enabled`.
networkPolicy: true
# Additional command-line flags for the operator, such as `--log-level=debug`.
extraArgs: []

# Access to the web UI through a proxy that terminates TLS. `kubectl openstack ui` needs none of these values.
webUI:
  # How to expose the web UI: `None`, `Service` (for your own proxy), `Ingress` or `HTTPRoute`.
  expose: None
  # Host name of the Ingress or HTTPRoute.
  hostname: ''
  # NetworkPolicy peers that select the Pods of the proxy. Required if `networkPolicy` is true.
  allowFrom: []
  # Confirms that the proxy sends all requests of a browser to the same Pod. Required if `replicas` is greater than 1.
  proxyHasStickySessions: false
  # Annotations for the Ingress or HTTPRoute.
  annotations: {}
  # Annotations for the Service.
  serviceAnnotations: {}
  # Class of the Ingress. If empty, the default class of the cluster applies.
  ingressClassName: ''
  # Name of the Secret with the TLS certificate of the Ingress.
  tlsSecretName: ''
  # Gateways of the HTTPRoute. Each entry must select an HTTPS listener with `sectionName`.
  parentRefs: []

# Objects for the Prometheus Operator and Grafana. The monitors and the rule require the Prometheus Operator's CRDs.
monitoring:
  # Whether to create a Service and a ServiceMonitor for the metrics of the operator.
  serviceMonitor: false
  # Whether to create a ServiceMonitor for the metrics of every RabbitMQ server that the operator manages.
  rabbitmqServiceMonitor: false
  # Whether to create a PodMonitor for the metrics of the clouds, which the monitor of each control plane exports.
  podMonitor: false
  # Whether to create a PrometheusRule with the alerts. Requires `monitoring.serviceMonitor`.
  prometheusRule: false
  # Whether to create a ConfigMap with the Grafana dashboard. The ConfigMap has the label `grafana_dashboard: "1"`.
  dashboard: false
  # Additional labels for the monitoring objects, such as the labels by which Prometheus selects them.
  labels: {}
  # Names of the alerts to omit from the PrometheusRule.
  disabledAlerts: []
  # URL of the page "Alert runbooks" in your copy of the documentation. Each alert links to its section of that page. If
  # empty, the links contain only the path of the page in the source repository.
  runbookUrl: ''
