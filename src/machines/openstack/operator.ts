import { defineOperator } from '../engine/operator-definition.ts';
import { checksConditionType } from '../engine/status/checks.ts';
import type { StoredResource } from '../engine/status/stored-status.ts';
import { certificateSecrets } from './tls/certificate-secrets.ts';
import { secretEncodings } from './config/secret-encodings.ts';
import { listSecurityRisks } from './config/security-risks.ts';
import { describeRestore, findPausingRestore, findRestoreOfData } from './restore-state.ts';
import { architectureOfImage, kollaImagePrefix, explainMissingPin } from './pods/image-tags.ts';
import { runbook } from './runbook/runbook.ts';
import { releaseInImageTag } from './upgrade/releases.ts';
import { condenseJsonLog } from './config/logging.ts';
import { convertLegacyResult } from './legacy-results.ts';

export const API_GROUP = 'openstack.k8s.io';
export const API_VERSION = 'v1alpha1';

/** On a namespace: the value `true` lets the operator write there. `config/policy/account.yaml` enforces it. */
export const ENABLED_LABEL = `${API_GROUP}/enabled`;

/** The name of the admission policy that protects clouds from deletion, and of its binding. */
export const deletionPolicyName = `deletion-protection.${API_GROUP}`;

/** Matches the value of the annotation `take-over-from`. */
export const installationIDsPattern = /^[0-9a-f-]{36}(,[0-9a-f-]{36}){0,15}$/;

/** Matches the value of the annotation `evacuate`: the host, its outage, the scope and the ID of the request. */
export const evacuationRequestPattern = /^([-a-z0-9.]{1,253}),([-0-9TZ:]{20}|deleted),(shared|all|paused),(\w{1,16})$/;

const annotations = {
  /**
   * On a service with storage: confirms a spec change that stops using a storage location, such as a Ceph pool. The
   * value must equal the current `metadata.generation`.
   */
  acceptStorageChange: `${API_GROUP}/accept-storage-change`,
  /**
   * On a Cinder or Nova: confirms that the files on a PersistentVolumeClaim are lost. The value lists the ID of the
   * newest volume, backup or instance of each such claim.
   */
  acceptEmptyStorage: `${API_GROUP}/accept-empty-storage`,
  /**
   * On a MariaDB: the UUID of a Galera cluster whose data may be discarded. A Pod with that data may then drop it and
   * join the running cluster.
   */
  discardClusterData: `${API_GROUP}/discard-cluster-data`,
  /** On a MariaDB: the time of the last backup that another tool has taken (RFC 3339). Only users set it. */
  backedUpAt: `${API_GROUP}/backed-up-at`,
  /** On a MariaDB: when the plugin deleted the newest backup, and the time of the backup before it, if one is stored. */
  backupDeleted: `${API_GROUP}/backup-deleted`,
  /** On a MariaDB, its first PVC and its Secret: the request of the named OpenStackRestore not to use the data. */
  restore: `${API_GROUP}/restore`,
  /** On an OpenStackRestore: allows it to replace the data. The value must equal its `metadata.uid`. */
  confirmRestore: `${API_GROUP}/confirm-restore`,
  /**
   * On a control plane, or on one of its PVCs or key Secrets: lifts the deletion protection. The value must equal the
   * object's `metadata.uid`.
   */
  allowDeletion: `${API_GROUP}/allow-deletion`,
  /** On a control plane or a service: the IDs of the installations whose external stores it may take over. */
  takeOverFrom: `${API_GROUP}/take-over-from`,
  /** On a service with an audit: a new value requests an audit of its data. */
  audit: `${API_GROUP}/audit`,
  /** On a Nova: confirms that a compute node is powered off, and requests its evacuation. */
  evacuate: `${API_GROUP}/evacuate`,
  /** On a Node: the additional IP addresses from which it connects to Ceph, separated by commas. */
  storageAddresses: `${API_GROUP}/storage-addresses`,
  /** On a service: a new value reruns the Job that registers it in Keystone. On an inventory: reruns its Jobs. */
  repair: `${API_GROUP}/repair`,
  /**
   * On an HTTPRoute, Ingress or public Service: the exposure settings at the time of creation. When those settings
   * change, the operator creates a new object instead of updating this one.
   */
  exposure: `${API_GROUP}/exposure`,
} as const;

/** The operator that all OpenStack kinds belong to. */
export const openStackOperator = defineOperator({
  name: 'openstack-operator',
  application: 'OpenStack',
  group: API_GROUP,
  version: API_VERSION,
  olderStateAdvice:
    'Back up the cloud with version 0.2.0, and restore the backup into a new control plane. With an external database, keep the encryption keys and hand over the databases instead. For the steps, see docs/installation/upgrade-operator.md',
  settings: { imagePrefix: kollaImagePrefix, distro: 'ubuntu' },
  architectures: { names: ['amd64', 'arm64'], ofImage: architectureOfImage },
  annotations,
  annotationFormats: [
    [annotations.evacuate, evacuationRequestPattern, 'Run kubectl openstack evacuate, which sets this annotation'],
    [
      annotations.takeOverFrom,
      installationIDsPattern,
      `Set ${annotations.takeOverFrom} to the installation ID in the status condition whose reason is StoreInUse`,
    ],
    [
      annotations.acceptStorageChange,
      /^[1-9][0-9]*$/,
      `Set ${annotations.acceptStorageChange} to the number in the status condition whose reason is StorageChangeUnconfirmed`,
    ],
    [
      annotations.acceptEmptyStorage,
      installationIDsPattern,
      `Set ${annotations.acceptEmptyStorage} to the ID in the status condition whose reason is StorageEmpty`,
    ],
    [
      annotations.discardClusterData,
      /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/,
      `Set ${annotations.discardClusterData} to the UUID of the Galera cluster whose data you want to discard. The MariaDB Pod that holds this data reports the UUID`,
    ],
  ],
  runbook,
  resourceLogsCommand: 'kubectl openstack logs -n $NS $RESOURCE',
  convertResult: convertLegacyResult,
  condenseLog: condenseJsonLog,
  secretEncodings,
  certificateSecrets,
  // A node can read the Secrets of its Pods, and compute nodes run untrusted code.
  avoidedNodeLabel: `${API_GROUP}/compute`,
  // Strict mutual TLS would reject the Jobs and the node agents, which cannot join a mesh.
  avoidsServiceMesh: true,
  conditionsInMetrics: [
    'ComputesAvailable',
    'NodesDrainable',
    'InstancesRecovered',
    'ChassisAvailable',
    'GatewayAvailable',
    'CertificateExpiring',
    'RotationPending',
    'BackedUp',
    'DataConsistent',
    'HousekeepingSucceeded',
    checksConditionType,
  ],
  reasonsWithoutMetric: ['NoGatewayNodes'],
  plugin: 'kubectl openstack',
  installation: {
    crds: 'kubectl apply --server-side -k crds/',
    operator: 'kubectl apply -k config/',
    localUiHints: [
      'With the quickstart, use the --operator-port value that it printed.',
      'The sandbox needs no forwarded port. Open the web UI at the URL that it printed.',
    ],
  },
  root: { kind: 'OpenStackControlPlane', noun: 'control plane', sampleCommand: 'kubectl apply -k samples/' },
  impacts: {
    'OVNNetwork/ovs': {
      on: 'traffic',
      message:
        'New connections of instances wait on each node while Open vSwitch is down. With the userspace datapath, all traffic stops',
    },
    'OVNNetwork/controller': {
      on: 'traffic',
      message:
        'New ports and DHCP wait on each node while ovn-controller is down. Changed network settings can also interrupt connections',
    },
    'Nova/libvirt-secrets': {
      on: 'traffic',
      message:
        'A Ceph key is replaced. Running instances keep the old key, and lose access to their disks or volumes until you live-migrate or hard-reboot them. To avoid this, switch to another Ceph user instead',
    },
    'OpenStackRestore/import': {
      on: 'data',
      message: 'The backup replaces all databases, and the rebuild of OVN interrupts the traffic of instances',
    },
  },
  listSecurityRisks,
  releaseOfImage: releaseInImageTag,
  explainRejectedImage: explainMissingPin,
  explainPause: (scope) => {
    const { metadata, spec }: StoredResource<{ mariadbRef: string }> = scope.cr;
    const name = findPausingRestore(scope, scope.cr);
    if (name === undefined) return undefined;
    const isDataIntact = findRestoreOfData(scope, spec?.mariadbRef ?? metadata.name) === undefined;
    return { ...describeRestore(scope, name, isDataIntact), runType: 'Restore' };
  },
});

/** Shorthands for the code that serves only this operator. */
export const {
  annotations: Annotation,
  finalizer: FINALIZER,
  name: MANAGED_BY,
  settings: defaultOperatorConfig,
} = openStackOperator;
