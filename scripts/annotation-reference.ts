import { KubernetesLabel, pruneProtectionAnnotations, Label } from '../src/machines/engine/annotations.ts';
import { listRotationTargets } from '../src/machines/engine/request-annotations.ts';
import type { KindDefinition } from '../src/machines/engine/kind.ts';
import { FORCE_ROTATION_SUFFIX } from '../src/machines/engine/password-rotation.ts';
import {
  Annotation,
  FINALIZER,
  MANAGED_BY,
  API_GROUP,
  openStackOperator,
  ENABLED_LABEL,
} from '../src/machines/openstack/operator.ts';

interface Entry {
  /** Describes which objects carry the annotation or label. */
  readonly on: string;
  /** The format of the annotation's value. It is documented only for annotations that users set. */
  readonly value?: string;
  readonly description: string;
}

const anyResource = 'Any custom resource';
const managedObjects = 'Managed objects';
const newValue = 'Any new value, such as a timestamp';

const annotations: Readonly<Record<keyof typeof Annotation, Entry>> = {
  paused: {
    on: anyResource,
    value: '`"true"`',
    description:
      '[Pauses reconciliation](../operate/pause.md). The operator keeps updating the status. Pausing does not block the deletion of the resource. A restore pauses a service with the value `OpenStackRestore/NAME`.',
  },
  skipChecks: {
    on: anyResource,
    value: 'A comma-separated list of `scheduling`, `admission`, `image`, `config`, `order`, `canary` and `upgrade`',
    description:
      'Applies changes that these checks would [hold](../concepts/held-changes.md). On a control plane, it covers all components.',
  },
  approveChange: {
    on: 'A control plane, or a component without one',
    value: 'The value that `kubectl openstack plan` or the status message shows',
    description:
      '[Approves one edit](../concepts/held-changes.md#approve-a-lasting-loss) that deletes data, removes a capability, or [upgrades without a backup](../operate/upgrade.md#backup-before-an-upgrade). The value has no effect on later edits.',
  },
  reconcileAt: { on: anyResource, value: newValue, description: 'Triggers an immediate reconcile.' },
  retry: {
    on: 'Custom resources that run Jobs',
    value: newValue,
    description:
      'Retries a failed Job immediately instead of after the back-off delay. On a Nova resource, it also retries a blocked removal of a compute node.',
  },
  rotate: {
    on: 'See [Rotation targets](#rotation-targets)',
    value: '`<target>=<new value>`',
    description: `[Rotates a password, key or certificate](../secure/rotate-credentials.md). Some rotations wait until the affected resources are Ready. To skip the wait, end the value with \`${FORCE_ROTATION_SUFFIX}\`.`,
  },
  acceptData: {
    on: 'A custom resource that reports `DataReplaced` or `VolumeReplaced`, or a MariaDB resource after a restore',
    value: '`<ID>=restored`, `<ID>=moved` or `<ID>=empty`',
    description:
      'Confirms that a volume contains [restored data](../operate/manual-backup.md), or that you accept an empty volume. `moved` confirms the current data at a [new address](../configure/external-database.md#change-the-address), and does not rebuild OVN. Take the ID from the condition message or from `status.dataID`. If you annotate a MariaDB resource, the operator then reruns the setup Jobs. To confirm the same ID again, add a suffix, as in `=restored:2`. A suffix that is an OpenStack release, as in `=restored:2025.1`, specifies the release from which the restored database dump was taken.',
  },
  acceptStorageChange: {
    on: 'A service that reports `StorageChangeUnconfirmed`',
    value: 'The `metadata.generation` of that resource',
    description:
      'Confirms that the service may [stop using a storage location](../operate/change-storage.md). Images, volumes or instance disks that remain there become unusable. The operator does not delete them. The value applies to one version of the spec, so it cannot confirm a later change.',
  },
  acceptEmptyStorage: {
    on: 'A Cinder or Nova that reports `StorageEmpty`',
    value: 'The ID in the condition message. Separate several IDs with commas.',
    description:
      'Confirms that the [volumes or backups on a claim are lost](../configure/cinder.md#replace-a-lost-disk), so that Cinder starts with an empty directory. The value has no effect once the claim has a newer volume or backup. On a Nova, it confirms the loss of the instance disks, and each affected instance can then get a new disk from its image.',
  },
  takeOverFrom: {
    on: 'A control plane or a service that reports `StoreInUse`',
    value: 'The installation ID from the condition message, or a comma-separated list',
    description:
      'Confirms the [takeover of the external stores](../operate/take-over-stores.md) of that installation. On a control plane, it covers all components.',
  },
  discardClusterData: {
    on: 'MariaDB',
    value: 'UUID of a previous Galera cluster',
    description:
      'Allows MariaDB members that still hold data from the Galera cluster with this UUID to overwrite that data. **The overwritten data is permanently lost.** See [Recover a cluster](../troubleshooting/clusters.md).',
  },
  backedUpAt: {
    on: 'MariaDB',
    value: 'RFC 3339 timestamp',
    description:
      'Declares the time at which another tool has backed up all databases. The operator never sets it. See [Record backups of another tool](../operate/manual-backup.md#record-backups-of-another-tool).',
  },
  backupDeleted: {
    on: 'MariaDB',
    description:
      '`kubectl openstack backup delete` sets it when it deletes the newest backup. Of the backups up to the first time, only the one at the second time counts for `BackedUp`.',
  },
  confirmRestore: {
    on: 'OpenStackRestore',
    value: 'The `metadata.uid` of that resource',
    description:
      'Allows the restore to [replace the data of the control plane](../operate/restore.md#restore-with-a-manifest). A recreated restore has another UID, so the value is valid for one run.',
  },
  allowDeletion: {
    on: 'OpenStackControlPlane, a Nova without one, or one of their components, PVCs or key Secrets',
    value: 'The `metadata.uid` of that object',
    description:
      'Lifts the [deletion protection](../concepts/deletion.md#deletion-protection) of the whole cloud, or of that object. `kubectl openstack teardown` sets it.',
  },
  audit: {
    on: 'A service that stores images, volumes, shares or instances',
    value: newValue,
    description: 'Runs the [audit](../operate/after-restore.md) of the service. `kubectl openstack audit` sets it.',
  },
  evacuate: {
    on: 'Nova',
    value: 'Set by `kubectl openstack evacuate`',
    description: 'Confirms that a compute node is powered off, and [evacuates](../operate/recover-instances.md) it.',
  },
  storageAddresses: {
    on: 'Node',
    value: 'Up to four IP addresses, separated by commas',
    description:
      'The addresses of a compute node in a [storage network](../operate/recover-instances.md#prepare-the-cloud).',
  },
  repair: {
    on: 'Services and OpenStackInventory',
    value: newValue,
    description:
      'Reruns the Job that registers the service in Keystone, or the Jobs of an [inventory](../configure/inventory.md). The control plane sets it on a service to [repair drift](../operate/monitoring.md#drift-in-keystone).',
  },
  restore: {
    on: 'MariaDB, its root password Secret and its first PVC',
    description:
      'Request of the named OpenStackRestore that no service or backup uses the data. It stays if the restore is interrupted.',
  },
  stateVersion: {
    on: 'Generated Secrets and PVCs',
    description:
      'Version of the stored state. Retained data of another version blocks new custom resources in its namespace. Set it yourself only as described in [Upgrade the operator](../installation/upgrade-operator.md#move-from-version-020).',
  },
  acceptedRevision: {
    on: 'A custom resource whose spec is held',
    description: 'Signed copy of the last accepted spec. The operator reads this copy if the status is lost.',
  },
  architecture: {
    on: 'A workload',
    description: 'Default [CPU architecture](../installation/build-images.md#run-on-arm) of the Pods in the namespace.',
  },
  change: {
    on: 'A child custom resource',
    description:
      'ID of the change for which the parent last wrote the spec. The history lists the child below that change.',
  },
  originalUID: {
    on: 'OpenStackBackup and OpenStackRestore',
    description: 'UID of the custom resource. An exported copy has another UID, and fails instead of running again.',
  },
  adopt: {
    on: anyResource,
    value: '`<Kind>/<name>=<uid>`, comma-separated',
    description:
      '[Adopts existing objects](../operate/adopt.md) that have no valid ownership signature (the annotation that proves that the operator created them). Each object also needs the `allow-adoption-by` annotation. `kubectl openstack adopt` sets both annotations.',
  },
  allowAdoptionBy: {
    on: 'The object to adopt',
    value: '`<Kind>/<name>`',
    description: 'Allows the named custom resource to adopt this object.',
  },
  operator: {
    on: anyResource,
    value: 'Namespace of an operator',
    description:
      'Identifies the operator installation that manages the custom resource. That operator sets the annotation, and other installations ignore the custom resource. To transfer the custom resource to another installation, stop the current operator and change the value.',
  },
  owner: { on: managedObjects, description: 'Kind and name of the custom resource that the object belongs to.' },
  signature: {
    on: managedObjects,
    description:
      "Signature that proves that the operator created the object. It is computed with the operator's secret digest key, so other clients cannot forge it.",
  },
  applied: { on: managedObjects, description: 'Digest of the desired state that the operator last applied.' },
  exposure: {
    on: 'HTTPRoutes, Ingresses and public Services',
    description:
      'Identifies the public endpoint settings with which the object was created. If those settings change, the operator replaces the object.',
  },
  restored: {
    on: managedObjects,
    description:
      'Records when the operator recently reverted outside changes to the object. The operator uses this record to back off when another client keeps changing the object.',
  },
  askedAgain: {
    on: 'Objects that create Pods',
    description: 'Time when the operator last prompted Kubernetes to retry a rejected Pod creation.',
  },
  content: { on: 'Configuration Secrets', description: 'Digest of the data that the operator wrote to the Secret.' },
  key: { on: 'Jobs', description: 'Inputs of the Job. The operator runs the Job again when they change.' },
  attempt: { on: 'Jobs', description: 'Number of the current attempt.' },
  retriedFor: { on: 'Jobs', description: 'Value of the `retry` annotation that triggered this attempt.' },
  rotatedAt: { on: 'Generated Secrets', description: 'Time of the last rotation.' },
  rotatedFor: {
    on: 'Generated Secrets',
    description: 'Identifies the `rotate` request that triggered the last rotation.',
  },
  record: {
    on: 'One generated Secret of each custom resource',
    description:
      'Copy of the reconciliation progress, such as the list of completed Jobs. The operator reads this copy if the status of the custom resource is lost.',
  },
  config: {
    on: 'Workloads and Pod templates',
    description: 'Digest of the configuration that the Pods read. A new digest triggers a rollout.',
  },
  certificates: { on: 'Pod templates', description: 'IDs of the certificates that the Pods mount.' },
};

const labelKeys = { ...Label, ...openStackOperator.labels };

const labels: Readonly<Record<keyof typeof labelKeys, Entry>> = {
  name: { on: managedObjects, description: 'Kind of the owning custom resource, in lowercase, such as `keystone`.' },
  instance: { on: managedObjects, description: 'Name of the owning custom resource.' },
  component: { on: managedObjects, description: 'Component of the service that the object belongs to, such as `api`.' },
  managedBy: { on: managedObjects, description: `Always \`${MANAGED_BY}\`.` },
  nodeGroup: {
    on: 'Pods of nova-compute and ovn-controller',
    description: 'Name of the node group whose settings the Pod uses.',
  },
  migration: { on: 'Pods of migration Jobs', description: 'Internal. Marks a Pod that migrates a database.' },
  notBackedUp: {
    on: 'Managed objects that hold no data',
    description: 'Excludes the object from Velero backups, because the operator can recreate it.',
  },
};

/** Returns the reference page of labels and annotations in Markdown. */
export function renderAnnotationReference(kinds: readonly KindDefinition[]): string {
  const rowsOf = <Key extends string>(names: Record<Key, string>, entries: Record<Key, Entry>) =>
    (Object.keys(entries) as Key[]).map((key) => ({ name: code(names[key]), ...entries[key] }));
  const all = rowsOf(Annotation, annotations);
  const page = [
    '# Labels and annotations',
    '<!-- Generated by `npm run generate` from scripts/annotation-reference.ts. Do not edit. -->',
    'This page lists the annotations and labels that the operator reads or sets. A managed object is an object that the operator creates for a custom resource, such as a Deployment or a Secret.',
    '## Annotations that you set',
    table(
      ['Annotation', 'Set on', 'Value', 'Effect'],
      all.flatMap(({ name, on, value, description }) => (value === undefined ? [] : [[name, on, value, description]])),
    ),
    '### Rotation targets',
    table(
      ['Kind', 'Targets of the `rotate` annotation'],
      kinds
        .filter((kind) => listRotationTargets(kind).length > 0)
        .map((kind) => [kind.declaration.kind, listRotationTargets(kind).map(code).join(', ')]),
    ),
    '## Labels that you set',
    table(
      ['Label', 'Set on', 'Value', 'Effect'],
      [
        [
          code(`${API_GROUP}/compute`),
          'Node',
          '`<namespace>.<Nova name>`',
          'Makes the node a [compute node](../configure/nodes.md). A compute node also needs the network label.',
        ],
        [code(`${API_GROUP}/network`), 'Node', '`<namespace>.<OVNNetwork name>`', 'Runs the OVN agents on the node.'],
        [
          code(ENABLED_LABEL),
          'Namespace',
          '`"true"`',
          '[Enables the namespace](../installation/install.md#enable-a-namespace) for the operator.',
        ],
        [
          code(KubernetesLabel.podSecurity),
          'Namespace',
          '`privileged`',
          'Allows the privileged Pods of compute and network nodes. The operator also needs the flag `--allow-privileged`.',
        ],
      ],
    ),
    '## Labels that the operator sets',
    table(
      ['Label', 'Set on', 'Description'],
      rowsOf(labelKeys, labels).map(({ name, on, description }) => [name, on, description]),
    ),
    '## Annotations for GitOps tools',
    'Objects that hold data have no owner reference. The operator sets these annotations on them so that [Argo CD and Flux](../installation/gitops.md) do not prune them.',
    table(
      ['Annotation', 'Value'],
      Object.entries(pruneProtectionAnnotations).map((pair) => pair.map(code)),
    ),
    '## Internal annotations',
    'The operator stores its own state in these annotations. Do not edit them or rely on their format.',
    table(
      ['Annotation', 'Set on', 'Description'],
      all.flatMap(({ name, on, value, description }) => (value === undefined ? [[name, on, description]] : [])),
    ),
    '## Finalizer',
    `The operator adds the finalizer \`${FINALIZER}\` to each custom resource, and removes it when the [deletion steps](../concepts/deletion.md) are complete.`,
  ];
  return `${page.join('\n\n')}\n`;
}

function code(text: string): string {
  return `\`${text}\``;
}

function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  return [header, header.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}
