/** A scanner finding that is intentionally not fixed. */
interface AcceptedFinding {
  /** Check IDs as the scanner reports them, optionally followed by the message. */
  readonly checks: readonly string[];
  /** The affected objects. `Job/*` matches all Jobs, and `*` matches all objects. */
  readonly objects: readonly string[];
  readonly reason: string;
}

const operator = 'Deployment/openstack-operator';
/**
 * The DaemonSets that run privileged Pods. The operator creates them only if its settings and the namespace both allow
 * such Pods (docs/adr/0015-admission-policies.md).
 */
const nodeAgents = [
  'DaemonSet/cloud-neutron-metadata-agent',
  'DaemonSet/cloud-nova-compute',
  'DaemonSet/cloud-nova-libvirt',
  'DaemonSet/cloud-ovn-controller',
  'DaemonSet/cloud-ovn-ovs',
];
/** The node agents that run a privileged Kolla container. */
const privilegedKollaAgents = nodeAgents.filter((name) => !name.endsWith('ovn-controller'));
/** Deployments that have several replicas. */
const replicated = [
  'Deployment/cloud-keystone-api',
  'Deployment/cloud-neutron-server',
  'Deployment/cloud-nova-api',
  'Deployment/cloud-nova-conductor',
  'Deployment/cloud-nova-metadata',
  'Deployment/cloud-nova-novncproxy',
  'Deployment/cloud-nova-scheduler',
  'Deployment/cloud-ovn-northd',
  'Deployment/cloud-placement-api',
];

export const acceptedScanFindings: readonly AcceptedFinding[] = [
  {
    checks: ['CKV_SECRET_6: openstack.k8s.io/key'],
    objects: ['children.yaml'],
    reason: 'The annotation contains a keyed digest of a password, not the password.',
  },
  {
    checks: ['CKV_SECRET_6: password = read_file("/etc/catalog/secret")'],
    objects: ['children.yaml'],
    reason: 'The string is the path of a mounted Secret.',
  },
  {
    checks: ['pod-networkpolicy', 'CKV2_K8S_6'],
    objects: ['*'],
    reason: 'The scan does not include the NetworkPolicies that the operator creates.',
  },
  {
    checks: ['container-resources: CPU limit is not set', 'CKV_K8S_11'],
    objects: ['*'],
    reason: 'A CPU limit throttles Pods even if the node has spare capacity. Users can set one in `resources`.',
  },
  {
    checks: ['container-resources: Memory limit is not set', 'CKV_K8S_13'],
    objects: [
      'Deployment/barbican-api',
      'Deployment/cloud-monitor',
      'Deployment/cloud-ovn-northd',
      'StatefulSet/cloud-ovn-nb-db',
      'StatefulSet/cloud-ovn-sb-db',
    ],
    reason: 'The `resources` of the sample set no memory limit for these workloads.',
  },
  {
    checks: ['container-resources: Memory limit is not set', 'CKV_K8S_13'],
    objects: ['Job/*'],
    reason: 'A Job that is OOM-killed can leave a database schema partially migrated.',
  },
  {
    checks: ['container-resources: Memory limit is not set', 'CKV_K8S_13'],
    objects: nodeAgents,
    reason:
      'Changing the Pod template would interrupt networking on every node and restart the containers that manage its instances.',
  },
  {
    checks: ['container-ephemeral-storage-request-and-limit'],
    objects: ['*'],
    reason: 'The Pods write little data outside their volumes, and exceeding a limit causes eviction.',
  },
  {
    checks: ['container-image-pull-policy', 'CKV_K8S_15'],
    objects: ['*'],
    reason: 'Pods must be able to restart while the registry is unavailable.',
  },
  {
    checks: ['CKV_K8S_43'],
    objects: ['*'],
    reason:
      '`image` accepts a digest. The default is a release tag, because a mirror that builds its own images has different digests.',
  },
  {
    checks: ['deployment-has-host-podantiaffinity'],
    objects: [operator],
    reason: 'The Pods are spread with topologySpreadConstraints.',
  },
  {
    checks: ['deployment-has-poddisruptionbudget'],
    objects: replicated,
    reason: 'The scan does not include the PodDisruptionBudgets that the operator creates.',
  },
  {
    checks: ['deployment-replicas'],
    objects: ['Deployment/cloud-glance-api', 'Deployment/cloud-memcached', 'Deployment/barbican-api'],
    reason:
      'Only one Pod can mount the Glance volume, each Memcached server has its own Deployment, and the user sets the replicas of Barbican.',
  },
  {
    checks: ['deployment-strategy'],
    objects: ['Deployment/cloud-glance-api'],
    reason: 'A second Pod could not mount the volume while the first is running.',
  },
  {
    checks: ['pod-probes-identical'],
    objects: ['*'],
    reason:
      'The probes use the same check with different thresholds, so a Pod becomes unready long before it is restarted.',
  },
  {
    checks: ['service-targets-pod'],
    objects: ['Service/cloud-nova-compute'],
    reason:
      'The Service provides DNS names for fake-driver compute Pods, which a control plane with real compute nodes does not have.',
  },
  {
    checks: ['CKV_K8S_8'],
    objects: [
      'Deployment/cloud-neutron-ovn-maintenance-worker',
      'Deployment/cloud-neutron-periodic-workers',
      'Deployment/cloud-nova-conductor',
      'Deployment/cloud-nova-scheduler',
      'DaemonSet/cloud-neutron-metadata-agent',
      'DaemonSet/cloud-nova-compute',
    ],
    reason: 'These processes have no endpoint to probe. They exit on failure and are restarted.',
  },
  {
    checks: ['CKV_K8S_8', 'CKV_K8S_9'],
    objects: ['DaemonSet/cloud-nova-libvirt'],
    reason:
      'The readiness probe of libvirt represents the Pod. Both containers exit on failure, and restarting a busy libvirt would abort its migrations.',
  },
  {
    checks: ['CKV_K8S_8', 'CKV_K8S_9'],
    objects: ['DaemonSet/cloud-ovn-controller'],
    reason:
      'The node-network container has a startup probe, and link-status has the readiness probe for both. Each exits on failure.',
  },
  {
    checks: ['CKV_K8S_35'],
    objects: ['StatefulSet/cloud-rabbitmq', 'Job/cloud-keystone-bootstrap'],
    reason:
      'The processes read the secret from the environment, so a mounted file would have to be copied there anyway.',
  },
  {
    checks: ['container-security-context-privileged', 'CKV_K8S_16'],
    objects: nodeAgents,
    reason: 'These Pods configure the network and the virtual machines of their node.',
  },
  {
    checks: ['CKV_K8S_17', 'CKV_K8S_18'],
    objects: ['DaemonSet/cloud-nova-compute', 'DaemonSet/cloud-nova-libvirt'],
    reason: 'Instances run as host processes, so that they survive a restart of the libvirt Pod.',
  },
  {
    checks: [
      'CKV_K8S_19',
      'CKV_K8S_20',
      'CKV_K8S_22',
      'CKV_K8S_23',
      'CKV_K8S_28',
      'CKV_K8S_37',
      'CKV_K8S_40',
      'container-security-context-user-group-id',
    ],
    objects: nodeAgents,
    reason:
      'These Pods use the host network. Like all Kolla images, they start as root and write their configuration at startup.',
  },
  {
    checks: [
      'container-security-context-readonlyrootfilesystem: The pod has a container with a writable root filesystem',
    ],
    objects: privilegedKollaAgents,
    reason: 'Kolla images write their configuration to the root filesystem.',
  },
  {
    checks: [
      'container-security-context-readonlyrootfilesystem: Container has no configured security context',
      'CKV_K8S_30',
    ],
    objects: ['DaemonSet/cloud-ovn-controller', 'DaemonSet/cloud-ovn-ovs'],
    reason: 'Kolla images become root through sudo, which needs every privilege that could be dropped.',
  },
  {
    checks: ['CKV_K8S_25'],
    objects: ['DaemonSet/cloud-nova-libvirt'],
    reason: 'The SSH server for migrations needs AUDIT_WRITE and SYS_CHROOT, which not every container runtime grants.',
  },
  {
    checks: ['CKV_K8S_38'],
    objects: [operator, 'Deployment/cloud-monitor'],
    reason: 'The operator needs the Kubernetes API, and the monitor writes its result there.',
  },
  {
    checks: ['CKV_DOCKER_2'],
    objects: ['Dockerfile'],
    reason: 'Kubernetes uses the probes of the Deployment instead.',
  },
  {
    checks: ['CKV_DOCKER_7'],
    objects: ['Dockerfile'],
    reason: 'The image has a tag, but the scanner does not expand ARG.',
  },
];
