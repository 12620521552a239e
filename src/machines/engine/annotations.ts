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
   * Set on a MariaDB to a Galera cluster UUID. It allows a MariaDB Pod whose data has this UUID to discard that data
   * and join the running cluster.
   */
  discardClusterData: `${API_GROUP}/discard-cluster-data`,
  /** On a MariaDB: the time of the last backup of all databases (RFC 3339). The backup tool sets it. */
  backedUpAt: `${API_GROUP}/backed-up-at`,
  /**
   * Set on a custom resource to list objects that it should adopt even though they lack a valid ownership signature.
   * Example: `Secret/a=<uid>,PersistentVolumeClaim/b=<uid>`.
   */
  adopt: `${API_GROUP}/adopt`,
  /**
   * On an object to adopt: the custom resource that may adopt it, such as `MariaDB/mariadb`. Setting it requires write
   * access to the object.
   */
  allowAdoptionBy: `${API_GROUP}/allow-adoption-by`,
  /** On a custom resource: the namespace of the operator that manages it. Other operators ignore the resource. */
  operator: `${API_GROUP}/operator`,
  /** On a managed resource: the kind and name of its custom resource, in human-readable form. */
  owner: `${API_GROUP}/owner`,
  /** On a managed resource: the ownership signature. It cannot be forged without the operator's digest key. */
  signature: `${API_GROUP}/signature`,
  /**
   * Set on objects that the operator manages by server-side apply. It holds the digest of the last applied desired
   * state. When the digest changes, the operator applies the object again, which removes obsolete fields.
   */
  applied: `${API_GROUP}/applied`,
  /**
   * Set on an HTTPRoute, Ingress or public Service to record the exposure settings for which it was created. When those
   * settings change, the operator creates a new object instead of updating this one.
   */
  exposure: `${API_GROUP}/exposure`,
  /**
   * Set on an operator-managed object to record when the operator recently reverted outside changes to it. The back-off
   * before the next revert is computed from this record.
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
   * Set on a Job to the value of the user's `retry` annotation that triggered it. A retry request counts as handled
   * only once such a Job exists, so it stays pending if creating the Job fails.
   */
  retriedFor: `${API_GROUP}/retried-for`,
  /** On a generated Secret: when its keys were last rotated (RFC 3339). */
  rotatedAt: `${API_GROUP}/rotated-at`,
  /**
   * Set on a generated Secret to the nonce of the last `rotate` request that was carried out. It is written in the same
   * patch as the new data, so the request stays pending if the rotation fails.
   */
  rotatedFor: `${API_GROUP}/rotated-for`,
  /**
   * Set on one Secret of a custom resource. It holds a copy of the checkpoint (the operator's record of completed work)
   * that survives the loss of the status.
   */
  record: `${API_GROUP}/checkpoint`,
  /**
   * Set on a Pod template to the digest of the configuration that the Pods read. If the key that produced that digest
   * has been lost, the workload itself also gets this annotation, with the digest under the current key.
   */
  config: `${API_GROUP}/config`,
  /** On a Pod template: the IDs of the certificates that it mounts. */
  certificates: `${API_GROUP}/certificates`,
} as const;

/** The finalizer that the operator adds to every custom resource. */
export const FINALIZER = `${API_GROUP}/cleanup`;
/** Placeholder that the cache stores instead of other controllers' finalizers when an object has too many of them. */
export const OMITTED_FINALIZERS_MARKER = '…';

/** The keys of the labels that the operator sets. */
export const Label = {
  name: 'app.kubernetes.io/name',
  instance: 'app.kubernetes.io/instance',
  component: 'app.kubernetes.io/component',
  managedBy: 'app.kubernetes.io/managed-by',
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
 * Such objects have no owner reference. If one carries a GitOps application's name or labels, the GitOps tool would
 * assume that it was removed from Git and delete it.
 */
export const pruneProtectionAnnotations = {
  'argocd.argoproj.io/compare-options': 'IgnoreExtraneous',
  'argocd.argoproj.io/sync-options': 'Prune=false,Delete=false',
  'kustomize.toolkit.fluxcd.io/prune': 'disabled',
} as const;

/** The value of the `app.kubernetes.io/managed-by` label. */
export const MANAGED_BY = 'openstack-operator';
