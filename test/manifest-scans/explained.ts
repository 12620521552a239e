/** Why what a scanner finds stays as it is. */
interface AcceptedFinding {
  /** As the scanner calls them, with or without what it says. */
  readonly checks: readonly string[];
  /** Objects; `Job/*` for all of a kind, `*` for all. */
  readonly objects: readonly string[];
  readonly reason: string;
}

const operator = 'Deployment/openstack-operator';
/** Privileged Pods, which both the operator and the namespace must allow (docs/adr/0011-limit-operator-permissions.md). */
const nodeAgents = [
  'DaemonSet/cloud-neutron-metadata-agent',
  'DaemonSet/cloud-nova-compute',
  'DaemonSet/cloud-ovn-controller',
  'DaemonSet/cloud-ovn-ovs',
];
const privileged = nodeAgents.filter((name) => !name.endsWith('ovn-controller'));
/** Those that run several Pods. */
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
    checks: ['pod-networkpolicy', 'CKV2_K8S_6'],
    objects: ['*'],
    reason:
      'not done yet: who may reach a cloud is known to its owner alone, who can write one by the labels of its Pods',
  },
  {
    checks: ['container-resources: CPU limit is not set', 'CKV_K8S_11'],
    objects: ['*'],
    reason: 'a limit withholds what the node has to spare; who wants one writes it in `resources`',
  },
  {
    checks: ['container-resources: Memory limit is not set', 'CKV_K8S_13'],
    objects: [
      'Deployment/barbican-api',
      'Deployment/cloud-ovn-northd',
      'StatefulSet/cloud-ovn-nb-db',
      'StatefulSet/cloud-ovn-sb-db',
    ],
    reason: 'its `resources` say none',
  },
  {
    checks: ['container-resources: Memory limit is not set', 'CKV_K8S_13'],
    objects: ['Job/*'],
    reason: 'one that is killed for its memory leaves a schema half changed',
  },
  {
    checks: ['container-resources: Memory limit is not set', 'CKV_K8S_13'],
    objects: nodeAgents,
    reason: 'another template would stop the network of every node, and restart what holds its servers',
  },
  {
    checks: ['container-ephemeral-storage-request-and-limit'],
    objects: ['*'],
    reason: 'what they write beside their volumes is small, and a limit evicts',
  },
  {
    checks: ['container-image-pull-policy', 'CKV_K8S_15'],
    objects: ['*'],
    reason: 'a Pod has to start anew while the registry is away',
  },
  {
    checks: ['CKV_K8S_43'],
    objects: ['*'],
    reason:
      '`image` takes a digest; the default is the tag of a release, for no digest is the same in a mirror that builds its own',
  },
  {
    checks: ['deployment-has-host-podantiaffinity'],
    objects: [operator],
    reason: 'its Pods are kept apart by topologySpreadConstraints',
  },
  {
    checks: ['deployment-has-poddisruptionbudget'],
    objects: replicated,
    reason: 'not done yet: who drains several nodes at once waits for each to be Ready',
  },
  {
    checks: ['deployment-replicas'],
    objects: ['Deployment/cloud-glance-api', 'Deployment/cloud-memcached', 'Deployment/barbican-api'],
    reason:
      'Glance has a volume that one Pod can mount, this version knows one Memcached, and `replicas` of Barbican is its user’s',
  },
  {
    checks: ['deployment-strategy'],
    objects: ['Deployment/cloud-glance-api'],
    reason: 'a second Pod could not mount its volume beside the first',
  },
  {
    checks: ['pod-probes-identical'],
    objects: ['*'],
    reason: 'they ask the same with another patience: a Pod is left out long before it is started anew',
  },
  {
    checks: ['service-targets-pod'],
    objects: ['Service/cloud-nova-compute'],
    reason: 'it gives names to computes that only pretend, and a cloud with real ones has none',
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
    reason: 'they listen to nobody whom a probe could be: they end by themselves, and are started anew',
  },
  {
    checks: ['CKV_K8S_35'],
    objects: ['StatefulSet/cloud-rabbitmq', 'Job/cloud-keystone-bootstrap'],
    reason: 'the programs take it from the environment; a file would have to be read into it first',
  },
  {
    checks: ['container-security-context-privileged', 'CKV_K8S_16'],
    objects: privileged,
    reason: 'they set up the network and the machines of their node',
  },
  {
    checks: ['CKV_K8S_17', 'CKV_K8S_18'],
    objects: ['DaemonSet/cloud-nova-compute'],
    reason: 'servers go on while the Pod of libvirt is started anew: they are processes of the node',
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
      'they are on the network of their node, and begin as the images of Kolla do: as root, writing what they start with',
  },
  {
    checks: [
      'container-security-context-readonlyrootfilesystem: The pod has a container with a writable root filesystem',
    ],
    objects: privileged,
    reason: 'images of Kolla write their configuration into their own root',
  },
  {
    checks: [
      'container-security-context-readonlyrootfilesystem: Container has no configured security context',
      'CKV_K8S_30',
    ],
    objects: ['DaemonSet/cloud-ovn-controller', 'DaemonSet/cloud-ovn-ovs'],
    reason: 'images of Kolla become root by sudo: nothing that could be taken away is not needed for that',
  },
  { checks: ['CKV_K8S_38'], objects: [operator], reason: 'it works by the API of Kubernetes' },
  { checks: ['CKV_DOCKER_2'], objects: ['Dockerfile'], reason: 'Kubernetes asks by the probes of the Deployment' },
  { checks: ['CKV_DOCKER_7'], objects: ['Dockerfile'], reason: 'it has a tag: the scanner reads no ARG' },
  {
    checks: ['CKV_SECRET_4'],
    objects: ['neutrons.yaml', 'novas.yaml'],
    reason: 'it is the form of a URL, in the words that describe a field',
  },
];
