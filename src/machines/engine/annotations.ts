/** The values of the `paused` annotation that pause. A user sets `true`. Another custom resource sets its `Kind/name`. */
export const pauseRequestPattern = /^(true|[A-Z][A-Za-z]*\/[-a-z0-9.]+)$/;

export const isPauseRequest = (value = ''): boolean => pauseRequestPattern.test(value);

/** The values of the `accept-data` annotation: `<data ID>=<mode>`, with an optional `:<suffix>`. */
export const dataAcceptancePattern = /^(?<id>[^=:]{1,64})=(?<mode>restored|moved|empty)(:(?<suffix>\S{1,32}))?$/;

/** Returns the parts of an `accept-data` value. They are undefined for any other text. */
export function parseDataAcceptance(value = ''): {
  id?: string;
  mode?: 'restored' | 'moved' | 'empty';
  suffix?: string;
} {
  return dataAcceptancePattern.exec(value)?.groups ?? {};
}

/** Returns the keys of the annotations that the engine reads or sets, together with those in `additional`. */
export const annotationKeys = <Additional>(group: string, additional: Additional) =>
  ({
    /**
     * Users set the annotations `paused`, `reconcileAt`, `retry`, `rotate` and `acceptData` on a custom resource to
     * control the operator.
     */
    paused: `${group}/paused`,
    reconcileAt: `${group}/reconcile-at`,
    retry: `${group}/retry`,
    rotate: `${group}/rotate`,
    acceptData: `${group}/accept-data`,
    /** On a custom resource or its parent: the checks that do not hold a change, such as `scheduling,image`. */
    skipChecks: `${group}/skip-checks`,
    /** On a custom resource: approves one edit that is held because it causes a lasting loss. */
    approveChange: `${group}/approve-change`,
    ...additional,
    /**
     * On a custom resource: the objects to adopt, even without a valid ownership signature. Example:
     * `Secret/a=<uid>,PersistentVolumeClaim/b=<uid>`.
     */
    adopt: `${group}/adopt`,
    /**
     * On an object: the custom resource that may adopt it, such as `Database/main`. Only a user with write access to
     * the object can set this annotation.
     */
    allowAdoptionBy: `${group}/allow-adoption-by`,
    /** On a custom resource: the namespace of the operator that manages it. Other operators ignore the resource. */
    operator: `${group}/operator`,
    /** On a custom resource whose newest spec is held: a copy of its accepted revision, in case the status is lost. */
    acceptedRevision: `${group}/accepted-revision`,
    /** On a child custom resource: the ID of the change for which its parent last wrote its spec (ADR 6). */
    change: `${group}/change`,
    /** On a run-once operation: its UID. An exported copy has another UID, and therefore does not run. */
    originalUID: `${group}/original-uid`,
    /** On a workload: the default CPU architecture of its namespace. */
    architecture: `${group}/default-architecture`,
    /** On a managed resource: the kind and name of its custom resource, in human-readable form. */
    owner: `${group}/owner`,
    /** On a managed resource: the ownership signature. It cannot be forged without the operator's digest key. */
    signature: `${group}/signature`,
    /** On a retained Secret or PVC: the `stateVersion` of the operator that manages it. */
    stateVersion: `${group}/state-version`,
    /**
     * On an object that the operator applies: a digest of the last applied state. When the desired state changes, the
     * operator applies the object again, which removes obsolete fields.
     */
    applied: `${group}/applied`,
    /**
     * On an operator-managed object: when the operator recently reverted outside changes. This record determines the
     * back-off before the next revert.
     */
    restored: `${group}/drift-reverted`,
    /**
     * Set on a workload or Job whose Pods are denied admission. The operator periodically writes the current time here,
     * which makes the object's controller retry creating the Pods.
     */
    askedAgain: `${group}/last-retry-time`,
    /** On a rendered Secret: the digest of the data that the operator wrote. */
    content: `${group}/content`,
    /** On a Job: `key` holds the Job's inputs, and `attempt` holds the number of the attempt. */
    key: `${group}/key`,
    attempt: `${group}/attempt`,
    /**
     * On a Job: the value of the `retry` annotation that triggered the Job. A retry request stays pending until such a
     * Job exists, so a failed creation cannot lose the request.
     */
    retriedFor: `${group}/retried-for`,
    /** On a generated Secret: when its keys were last rotated (RFC 3339). */
    rotatedAt: `${group}/rotated-at`,
    /**
     * On a generated Secret: the nonce of the last completed `rotate` request. One patch writes both the nonce and the
     * new data, so a failed rotation leaves the request pending.
     */
    rotatedFor: `${group}/rotated-for`,
    /** On one Secret of a custom resource: a copy of the checkpoint. This copy survives if the status is lost. */
    record: `${group}/checkpoint`,
    /**
     * On a Pod template: a keyed digest of the Pods' configuration. If the original key is lost, the workload gets this
     * annotation too. The workload's digest uses the current key.
     */
    config: `${group}/config`,
    /** On a Pod template: the IDs of the certificates that it mounts. */
    certificates: `${group}/certificates`,
  }) as const;

/** If an object has too many finalizers from other controllers, the cache stores this placeholder instead of them. */
export const OMITTED_FINALIZERS_MARKER = '…';

/** The keys of the well-known labels that the operator sets. */
export const Label = {
  name: 'app.kubernetes.io/name',
  instance: 'app.kubernetes.io/instance',
  component: 'app.kubernetes.io/component',
  managedBy: 'app.kubernetes.io/managed-by',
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
  /** On a DaemonSet Pod: the value of `templateGenerationAnnotation` when the Pod was created. */
  templateGeneration: 'pod-template-generation',
  /** On a namespace: the enforced Pod Security level. */
  podSecurity: 'pod-security.kubernetes.io/enforce',
  /** On a Service: the proxy that handles its traffic instead of kube-proxy. */
  serviceProxy: 'service.kubernetes.io/service-proxy-name',
} as const;

/** On a DaemonSet: a number that the API server increments when the Pod template changes. */
export const templateGenerationAnnotation = 'deprecated.daemonset.template.generation';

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
