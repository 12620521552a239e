import { API_GROUP } from './custom-resource.ts';

/** The keys of all annotations that the operator reads or sets. */
export const Annotation = {
  /**
   * Users set the annotations `paused`, `reconcileAt`, `retry`, `rotate` and `acceptData` on a custom resource to
   * control the operator.
   */
  paused: `${API_GROUP}/paused`,
  reconcileAt: `${API_GROUP}/reconcile-at`,
  retry: `${API_GROUP}/retry`,
  rotate: `${API_GROUP}/rotate`,
  acceptData: `${API_GROUP}/accept-data`,
  /**
   * On a Glance, Cinder or Nova: confirms a spec change that stops using a storage location, such as a Ceph pool. The
   * value must equal the current `metadata.generation`.
   */
  acceptStorageChange: `${API_GROUP}/accept-storage-change`,
  /**
   * On a MariaDB: the UUID of a Galera cluster whose data may be discarded. A Pod with that data may then drop it and
   * join the running cluster.
   */
  discardClusterData: `${API_GROUP}/discard-cluster-data`,
  /** On a MariaDB: the time of the last backup of all databases (RFC 3339). The backup tool sets it. */
  backedUpAt: `${API_GROUP}/backed-up-at`,
  /** On a MariaDB or a service: the name of the OpenStackRestore that has locked or paused it. */
  restore: `${API_GROUP}/restore`,
  /** On an OpenStackRestore whose data and keys are restored: the creation time of its import Job (RFC 3339). */
  importedAt: `${API_GROUP}/imported-at`,
  /** On a finished OpenStackBackup or OpenStackRestore: the ID of the backup. */
  completed: `${API_GROUP}/completed`,
  /**
   * On a custom resource: the objects to adopt, even without a valid ownership signature. Example:
   * `Secret/a=<uid>,PersistentVolumeClaim/b=<uid>`.
   */
  adopt: `${API_GROUP}/adopt`,
  /**
   * On an object: the custom resource that may adopt it, such as `MariaDB/mariadb`. Only a user with write access to
   * the object can set this annotation.
   */
  allowAdoptionBy: `${API_GROUP}/allow-adoption-by`,
  /** On a custom resource: the namespace of the operator that manages it. Other operators ignore the resource. */
  operator: `${API_GROUP}/operator`,
  /** On a managed resource: the kind and name of its custom resource, in human-readable form. */
  owner: `${API_GROUP}/owner`,
  /** On a managed resource: the ownership signature. It cannot be forged without the operator's digest key. */
  signature: `${API_GROUP}/signature`,
  /**
   * On an object that the operator applies: a digest of the last applied state. When the desired state changes, the
   * operator applies the object again, which removes obsolete fields.
   */
  applied: `${API_GROUP}/applied`,
  /**
   * On an HTTPRoute, Ingress or public Service: the exposure settings at the time of creation. When those settings
   * change, the operator creates a new object instead of updating this one.
   */
  exposure: `${API_GROUP}/exposure`,
  /**
   * On an operator-managed object: when the operator recently reverted outside changes. This record determines the
   * back-off before the next revert.
   */
  restored: `${API_GROUP}/drift-reverted`,
  /**
   * Set on a workload or Job whose Pods are denied admission. The operator periodically writes the current time here,
   * which makes the object's controller retry creating the Pods.
   */
  askedAgain: `${API_GROUP}/last-retry-time`,
  /** On a rendered Secret: the digest of the data that the operator wrote. */
  content: `${API_GROUP}/content`,
  /** On a Job: `key` holds the Job's inputs, and `attempt` holds the number of the attempt. */
  key: `${API_GROUP}/key`,
  attempt: `${API_GROUP}/attempt`,
  /**
   * On a Job: the value of the `retry` annotation that triggered the Job. A retry request stays pending until such a
   * Job exists, so a failed creation cannot lose the request.
   */
  retriedFor: `${API_GROUP}/retried-for`,
  /** On a generated Secret: when its keys were last rotated (RFC 3339). */
  rotatedAt: `${API_GROUP}/rotated-at`,
  /**
   * On a generated Secret: the nonce of the last completed `rotate` request. One patch writes both the nonce and the
   * new data, so a failed rotation leaves the request pending.
   */
  rotatedFor: `${API_GROUP}/rotated-for`,
  /**
   * On one Secret of a custom resource: a copy of the checkpoint (the operator's record of completed work). This copy
   * survives if the status is lost.
   */
  record: `${API_GROUP}/checkpoint`,
  /**
   * On a Pod template: a keyed digest of the Pods' configuration. If the original key is lost, the workload gets this
   * annotation too. The workload's digest uses the current key.
   */
  config: `${API_GROUP}/config`,
  /** On a Pod template: the IDs of the certificates that it mounts. */
  certificates: `${API_GROUP}/certificates`,
  /**
   * On a service of a control plane: the TLS changes that are being rolled out, such as `enable,remove-ca`. In the last
   * stage of a change, the service's spec already has its final value. Only this annotation then shows that the running
   * rollout belongs to the TLS change.
   */
  tlsChange: `${API_GROUP}/tls-change`,
} as const;

/** The finalizer that the operator adds to every custom resource. */
export const FINALIZER = `${API_GROUP}/cleanup`;
/** If an object has too many finalizers from other controllers, the cache stores this placeholder instead of them. */
export const OMITTED_FINALIZERS_MARKER = '…';

/** The keys of the labels that the operator sets. */
export const Label = {
  name: 'app.kubernetes.io/name',
  instance: 'app.kubernetes.io/instance',
  component: 'app.kubernetes.io/component',
  managedBy: 'app.kubernetes.io/managed-by',
  /** On the Pod of a node agent: the name of its node group. */
  nodeGroup: `${API_GROUP}/node-group`,
  /** Marks the Pods of database migration Jobs. */
  migration: `${API_GROUP}/migration`,
  /**
   * Excludes an object from Velero backups. A restored copy would conflict with the object that the operator recreates.
   */
  notBackedUp: 'velero.io/exclude-from-backup',
} as const;

/** Standard Kubernetes labels that the operator reads. */
export const KubernetesLabel = {
  /**
   * `revision` is the Pod label that holds the StatefulSet or DaemonSet revision. `job` is the Pod label that holds the
   * UID of the Pod's Job.
   */
  revision: 'controller-revision-hash',
  job: 'batch.kubernetes.io/controller-uid',
  /** On a namespace: the enforced Pod Security level. */
  podSecurity: 'pod-security.kubernetes.io/enforce',
  /** On a Service: the proxy that handles its traffic instead of kube-proxy. */
  serviceProxy: 'service.kubernetes.io/service-proxy-name',
} as const;

/**
 * Annotations that stop Argo CD and Flux from pruning objects that hold data.
 *
 * These objects have no owner reference, but may carry a GitOps application's name or labels. The GitOps tool would
 * then delete them, because they are not in Git.
 */
export const pruneProtectionAnnotations = {
  'argocd.argoproj.io/compare-options': 'IgnoreExtraneous',
  'argocd.argoproj.io/sync-options': 'Prune=false,Delete=false',
  'kustomize.toolkit.fluxcd.io/prune': 'disabled',
} as const;

/** The value of the `app.kubernetes.io/managed-by` label. */
export const MANAGED_BY = 'openstack-operator';
