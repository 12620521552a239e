import { API_GROUP } from './resource.ts';

/** Every annotation and finalizer of ours, in one place. */
export const Annotation = {
  /** On a CR, by its user. */
  paused: `${API_GROUP}/paused`,
  reconcileAt: `${API_GROUP}/reconcile-at`,
  retry: `${API_GROUP}/retry`,
  rotate: `${API_GROUP}/rotate`,
  acceptData: `${API_GROUP}/accept-data`,
  /** On a MariaDB: a Galera cluster UUID. A member whose data has this UUID may discard it to join the running cluster. */
  discardClusterData: `${API_GROUP}/discard-cluster-data`,
  /** On a MariaDB: when all its databases were last copied (RFC 3339), by who copied them. */
  backedUpAt: `${API_GROUP}/backed-up-at`,
  /** Objects that are to be taken over though nothing proves them ours: `Secret/a=<uid>,PersistentVolumeClaim/b=<uid>`. */
  adopt: `${API_GROUP}/adopt`,
  /** On such an object, by who may change it: the resource that may take it over, `MariaDB/mariadb`. */
  allowAdoptionBy: `${API_GROUP}/allow-adoption-by`,
  /** On a CR, by the operator that manages it: the namespace it runs in. Another one keeps off. */
  operator: `${API_GROUP}/operator`,
  /** On a child: whose it is, for people. */
  owner: `${API_GROUP}/owner`,
  /** On a child: what proves it; nobody can make it without the operator's digest key. */
  proof: `${API_GROUP}/signature`,
  /** On an applied child: the digest of what we last wanted, so that what we want no more is taken away. */
  applied: `${API_GROUP}/applied`,
  /** On an HTTPRoute, Ingress or public Service: the settings for which it was created. Other settings get a new object. */
  exposure: `${API_GROUP}/exposure`,
  /** On a child: the recent drift repairs, from which the operator computes its back-off. */
  restored: `${API_GROUP}/drift-reverted`,
  /** On what makes Pods, while none is let in: when it was last had to ask again. */
  askedAgain: `${API_GROUP}/last-retry-time`,
  /** On a rendered Secret: the digest of its data as we wrote it. */
  content: `${API_GROUP}/content`,
  /** On a Job: what its run stands for, and the how-manieth try this is. */
  key: `${API_GROUP}/key`,
  attempt: `${API_GROUP}/attempt`,
  /** And the `retry` that asked for it: one that failed to be sent is still to be done. */
  retriedFor: `${API_GROUP}/retried-for`,
  /** On a generated Secret: when its keys were last rotated (RFC 3339). */
  rotatedAt: `${API_GROUP}/rotated-at`,
  /** And the nonce that asked for it, written with it: a rotation that failed is still to be done. */
  rotatedFor: `${API_GROUP}/rotated-for`,
  /** On the record's Secret: what must outlive the status. */
  record: `${API_GROUP}/checkpoint`,
  /** On a Pod template: the digest of the configuration it reads; on its workload: today's, where that is by a lost key. */
  config: `${API_GROUP}/config`,
  /** On a Pod template: the IDs of the certificates that it mounts. */
  certificates: `${API_GROUP}/certificates`,
} as const;

export const FINALIZER = `${API_GROUP}/cleanup`;
/** Stands in the cache for the finalizers of others where there are too many to keep. */
export const OMITTED_FINALIZERS_MARKER = '…';

export const Label = {
  name: 'app.kubernetes.io/name',
  instance: 'app.kubernetes.io/instance',
  component: 'app.kubernetes.io/component',
  managedBy: 'app.kubernetes.io/managed-by',
  /** On the Pod of a migration Job. */
  migration: `${API_GROUP}/migration`,
  /** Read by backup tools: what can be made again had better be, than restored beside what is made again. */
  notBackedUp: 'velero.io/exclude-from-backup',
} as const;

/** Labels of others that are read. */
export const KubernetesLabel = {
  /** On a Pod: of which revision of its StatefulSet or DaemonSet, of which Job it is. */
  revision: 'controller-revision-hash',
  job: 'batch.kubernetes.io/controller-uid',
  /** On a namespace: what its administrators admit. */
  podSecurity: 'pod-security.kubernetes.io/enforce',
  /** On a Service: who carries its traffic instead of kube-proxy. */
  serviceProxy: 'service.kubernetes.io/service-proxy-name',
} as const;

/**
 * On what holds data and has no owner: Argo CD and Flux take it for something of theirs that is gone from their source,
 * where it bears the name of an application or labels that were copied, and would delete it.
 */
export const pruneProtectionAnnotations = {
  'argocd.argoproj.io/compare-options': 'IgnoreExtraneous',
  'argocd.argoproj.io/sync-options': 'Prune=false,Delete=false',
  'kustomize.toolkit.fluxcd.io/prune': 'disabled',
} as const;

export const MANAGED_BY = 'openstack-operator';
