import { API_GROUP } from './custom-resource.ts';

/** The keys of all annotations that the operator reads or sets. */
export const Annotation = {
  /** The user sets this annotation and the next four on a custom resource. */
  paused: `${API_GROUP}/paused`,
  reconcileAt: `${API_GROUP}/reconcile-at`,
  retry: `${API_GROUP}/retry`,
  rotate: `${API_GROUP}/rotate`,
  acceptData: `${API_GROUP}/accept-data`,
  /** On a MariaDB: a Galera cluster UUID. A member whose data has this UUID may discard it to join the running cluster. */
  discardClusterData: `${API_GROUP}/discard-cluster-data`,
  /** On a MariaDB: the time of the last backup of all databases (RFC 3339). The backup tool sets it. */
  backedUpAt: `${API_GROUP}/backed-up-at`,
  /**
   * On a custom resource: the objects to adopt although they have no valid signature, as in
   * `Secret/a=<uid>,PersistentVolumeClaim/b=<uid>`.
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
   * On an applied resource: the digest of the last applied desired state. A different digest triggers an apply, which
   * removes obsolete fields.
   */
  applied: `${API_GROUP}/applied`,
  /** On an HTTPRoute, Ingress or public Service: the settings for which it was created. Other settings get a new object. */
  exposure: `${API_GROUP}/exposure`,
  /** On a managed resource: the recent drift corrections, from which the operator computes its back-off. */
  restored: `${API_GROUP}/drift-reverted`,
  /** On a workload or Job whose Pods are denied admission: when the operator last prompted its controller to retry. */
  askedAgain: `${API_GROUP}/last-retry-time`,
  /** On a rendered Secret: the digest of the data that the operator wrote. */
  content: `${API_GROUP}/content`,
  /** On a Job: `key` holds the Job's inputs, and `attempt` holds the number of the attempt. */
  key: `${API_GROUP}/key`,
  attempt: `${API_GROUP}/attempt`,
  /**
   * On a Job: the `retry` value that triggered it. The request therefore stays pending if the Job could not be created.
   */
  retriedFor: `${API_GROUP}/retried-for`,
  /** On a generated Secret: when its keys were last rotated (RFC 3339). */
  rotatedAt: `${API_GROUP}/rotated-at`,
  /**
   * On a generated Secret: the nonce of the last `rotate` request. It is written together with the new data, so a
   * failed rotation stays pending.
   */
  rotatedFor: `${API_GROUP}/rotated-for`,
  /** On the checkpoint Secret: the copy of the checkpoint that survives the loss of the status. */
  record: `${API_GROUP}/checkpoint`,
  /**
   * On a Pod template: the digest of the configuration that the Pods read. On a workload: the current digest, if the
   * template's digest was computed with a digest key that has been lost.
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
  /** On the Pod of a migration Job. */
  migration: `${API_GROUP}/migration`,
  /**
   * Excludes an object from Velero backups. A restored copy would conflict with the object that the operator recreates.
   */
  notBackedUp: 'velero.io/exclude-from-backup',
} as const;

/** Standard Kubernetes labels that the operator reads. */
export const KubernetesLabel = {
  /** On a Pod: the revision of its StatefulSet or DaemonSet. `job` holds the UID of the Pod's Job. */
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
 * These objects have no owner reference. If one has an application's name or copied labels, a GitOps tool assumes that
 * it was removed from Git and deletes it.
 */
export const pruneProtectionAnnotations = {
  'argocd.argoproj.io/compare-options': 'IgnoreExtraneous',
  'argocd.argoproj.io/sync-options': 'Prune=false,Delete=false',
  'kustomize.toolkit.fluxcd.io/prune': 'disabled',
} as const;

/** The value of the `app.kubernetes.io/managed-by` label. */
export const MANAGED_BY = 'openstack-operator';
