import { isDeepStrictEqual } from 'node:util';
import { Builtin, type KubeObject, type ResourceType } from '../../../src/kube/object.ts';
import { Label } from '../../../src/machines/engine/annotations.ts';
import type { KindDefinition } from '../../../src/machines/engine/kind.ts';
import {
  getPath,
  componentSpecFor,
  subPathSecretFiles,
  findStoredObject,
  firstContainerImage,
  listControlledResources,
  formatKindAndName,
  maxObservationDelayMs,
  controlPlanePhases,
  normalizeServiceImage,
  getJobEnvValue,
  isSupportedRollback,
  type InvariantContext,
} from '../invariant-context.ts';
import { isOpenStackService } from '../../../src/machines/openstack/service/service-descriptor.ts';

type RequiredObjects = readonly (readonly [ResourceType, ...suffixes: string[]])[];

const statefulServerObjects: RequiredObjects = [
  [Builtin.StatefulSet, ''],
  [Builtin.Service, ''],
  [Builtin.PersistentVolumeClaim, 'data-'],
];
const databaseSecretSuffixes = ['-db-password', '-config'];
const serviceSecretSuffixes = [...databaseSecretSuffixes, '-service-password', '-app-credential'];

/** The objects of a service that has no entry in `requiredObjectsByKind`. */
const standardServiceObjects: RequiredObjects = [
  [Builtin.Deployment, '-api'],
  [Builtin.Service, '-api'],
  [Builtin.Secret, ...serviceSecretSuffixes],
];

/**
 * The objects that must exist when a custom resource reports Ready, by kind. Each entry lists a type and name suffixes.
 * A value that ends in `-` is a name prefix instead, and identifies a StatefulSet's PVC. The list is hand-written to
 * stay independent of the code under test.
 */
const requiredObjectsByKind: Readonly<Record<string, RequiredObjects>> = {
  Memcached: [
    [Builtin.Deployment, '', '-server-1', '-server-2'],
    [Builtin.Service, '', '-server-1', '-server-2'],
  ],
  MariaDB: [...statefulServerObjects, [Builtin.Secret, '-root-password', '-config']],
  RabbitMQ: [...statefulServerObjects, [Builtin.Secret, '-credentials', '-config']],
  OVNNetwork: [
    [Builtin.StatefulSet, '-nb-db', '-sb-db'],
    [Builtin.Service, '-nb-db', '-nb-db-0', '-sb-db', '-sb-db-0'],
    [Builtin.Deployment, '-northd'],
  ],
  Keystone: [
    [Builtin.Deployment, '-api'],
    [Builtin.Service, '-api'],
    [Builtin.Secret, ...databaseSecretSuffixes, '-fernet-keys', '-credential-keys'],
  ],
  Glance: [
    [Builtin.Deployment, '-api'],
    [Builtin.Service, '-api'],
    [Builtin.Secret, ...serviceSecretSuffixes],
    [Builtin.PersistentVolumeClaim, '-images'],
  ],
  Barbican: [
    [Builtin.Deployment, '-api'],
    [Builtin.Service, '-api'],
    [Builtin.Secret, ...serviceSecretSuffixes, '-kek'],
  ],
  Cinder: [
    [Builtin.Deployment, '-api', '-scheduler'],
    [Builtin.Service, '-api'],
    [Builtin.Secret, ...serviceSecretSuffixes],
  ],
  Designate: [
    [Builtin.Deployment, '-api', '-central', '-producer', '-worker', '-dns', '-check'],
    [Builtin.Service, '-api', '-dns', '-dns-all', '-dns-ready'],
    [Builtin.Secret, ...serviceSecretSuffixes, '-dns-key'],
  ],
  Heat: [
    [Builtin.Deployment, '-api', '-engine'],
    [Builtin.Service, '-api'],
    [Builtin.Secret, ...serviceSecretSuffixes, '-encryption-key', '-domain-password'],
  ],
  Horizon: [
    [Builtin.Deployment, '-web'],
    [Builtin.Service, '-web'],
    [Builtin.Secret, '-config', '-secret-keys'],
  ],
  Manila: [
    [Builtin.Deployment, '-api', '-scheduler'],
    [Builtin.Service, '-api'],
    [Builtin.Secret, ...serviceSecretSuffixes],
  ],
  Neutron: [
    [Builtin.Deployment, '-server', '-periodic-workers', '-ovn-maintenance-worker'],
    [Builtin.Service, '-server'],
    [Builtin.Secret, ...serviceSecretSuffixes, '-metadata-secret'],
  ],
  Nova: [
    [Builtin.Deployment, '-api', '-metadata', '-scheduler', '-conductor', '-novncproxy'],
    [Builtin.Service, '-api', '-metadata', '-novncproxy', '-compute'],
    [Builtin.StatefulSet, '-compute'],
    [Builtin.Secret, ...serviceSecretSuffixes],
  ],
};

/** The defaults for `availability: HA`. They apply to components without a replica count. */
const haDefaults: Readonly<Record<string, Readonly<Record<string, unknown>>>> = {
  MariaDB: { galeraEnabled: true, replicas: 3 },
  RabbitMQ: { clusterEnabled: true, replicas: 3 },
  OVNNetwork: { enableRaftClustering: true, northboundDBReplicas: 3, southboundDBReplicas: 3, northdReplicas: 2 },
  Keystone: { replicas: 3 },
  Placement: { replicas: 2 },
  Neutron: { replicas: 2 },
  Nova: { replicas: 2 },
};

/**
 * The schema migration Jobs. If the spec sets an image, they must have succeeded with that image before the resource
 * reports Ready.
 */
const schemaJobIds: readonly string[] = ['db-sync', 'online-migrations'];

/**
 * Jobs that run only after a release upgrade, a key rotation, a restore, the cordon or removal of a compute node, or
 * the loss of OVN's data.
 */
const conditionalJobIds: readonly string[] = [
  'audit',
  'compute-versions',
  'db-contract',
  'deregister-hosts',
  'housekeeping',
  'instance-recovery',
  'kek-rewrap',
  'key-rewrap',
  'node-maintenance',
  'ovn-sync',
];

/** Verifies the Ready status of a resource against the recorded history of the run. */
export interface ReadinessVerifier {
  recordJobSuccess(job: KubeObject): void;
  /**
   * Clears the history of a resource after the resource and its data are deleted. A new resource with the same name
   * then starts fresh.
   */
  clearHistory(cr: KubeObject): void;
  /** Records that the resource reported Ready at its current generation. */
  recordReady(cr: KubeObject): void;
  /** Records that a user deleted a Pod. The operator's cache can contain the Pod for some time afterwards. */
  recordPodDisruption(): void;
  /** Records a change of any object. `isByOperator` is true if the operator made it. */
  recordChange(object: KubeObject, isByOperator: boolean): void;
  /** Records the contents of a Pod's mounted Secret files when the Pod starts running. */
  recordPodChange(pod: KubeObject): void;
  /** Returns the reason why the resource must not report Ready, or undefined if it may. */
  findUnreadyReason(kind: KindDefinition, cr: KubeObject): string | undefined;
}

export function createReadinessVerifier(ctx: InvariantContext): ReadinessVerifier {
  const succeededJobs = new Map<string, KubeObject[]>();
  /** The compute hosts in the cell of each Nova resource. */
  const mappedHosts = new Map<string, Set<string>>();
  const readyGenerations = new Set<string>();
  /** The contents of each Pod's Secret files when the Pod started, keyed by Pod UID. */
  const filesAtStart = new Map<string, ReadonlyMap<string, string>>();
  let podDisruptedAt = -Infinity;
  let nodeChangedAt = -Infinity;
  /** The time of each user edit that the operator has not yet reverted, by `Kind/name`. */
  const editedAt = new Map<string, number>();
  // Returns true if the operator may not have observed a recent user edit of the object. A Ready status is tolerated
  // during that time, because the status write can already be in flight.
  const mayBeUnobserved = (name: string): boolean =>
    ctx.clock.now() < (editedAt.get(name) ?? -Infinity) + maxObservationDelayMs;
  const mayHaveUnobservedNodes = (): boolean =>
    ctx.clock.now() < Math.max(nodeChangedAt, podDisruptedAt) + maxObservationDelayMs;
  const generationKeyOf = ({ metadata: { uid, generation } }: KubeObject): string => `${uid}@${generation}`;

  function checkWorkload(kind: string, cr: KubeObject, managed: KubeObject, suffix: string): string | undefined {
    const desired = getPath(cr, 'spec', 'image');
    if (
      desired !== undefined &&
      normalizeServiceImage(firstContainerImage(managed) ?? '') !== normalizeServiceImage(String(desired))
    )
      return `${formatKindAndName(managed)} does not have the image in the spec`;
    const replicas = replicasOf(kind, suffix, (cr['spec'] ?? {}) as Record<string, number | undefined>);
    if (getPath(managed, 'spec', 'replicas') !== replicas)
      return `${formatKindAndName(managed)} does not have the replica count in the spec`;
    if (getPath(managed, 'status', 'observedGeneration') !== managed.metadata.generation)
      return `${formatKindAndName(managed)} is not rolled out`;
    if (ctx.clock.now() < podDisruptedAt + maxObservationDelayMs) return undefined;
    const count =
      getPath(managed, 'status', managed.kind === 'Deployment' ? 'availableReplicas' : 'readyReplicas') ?? 0;
    if (count !== replicas || (getPath(managed, 'status', 'updatedReplicas') ?? 0) !== replicas)
      return `${formatKindAndName(managed)} has ${String(count)} ready Pods instead of ${String(replicas)}`;
    return undefined;
  }

  /**
   * Returns the hosts that a Ready Nova must have mapped to its cell. With real hypervisors, returns none while a
   * compute Pod is unready, or while the operator may not have observed a change of the nodes or Pods.
   */
  function listComputeHosts(nova: KubeObject): string[] {
    const { namespace = '', name } = nova.metadata;
    if (usesFakeDriver(nova)) {
      const length = replicasOf('Nova', '-compute', nova['spec'] as never);
      return Array.from({ length }, (_, ordinal) => `${name}-compute-${ordinal}`);
    }
    if (mayHaveUnobservedNodes()) return [];
    const pods = ctx.api
      .list(Builtin.Pod, { namespace })
      .items.filter(
        ({ metadata: { labels } }) => labels?.[Label.instance] === name && labels[Label.component] === 'compute-node',
      );
    return pods.every(isPodReady) ? pods.map((pod) => String(getPath(pod, 'spec', 'nodeName'))) : [];
  }

  const hasRestore = ({ metadata: { namespace = '' } }: KubeObject): boolean =>
    ctx.kinds.some(
      ({ type }) => type.kind === 'OpenStackRestore' && ctx.api.list(type, { namespace }).items.length > 0,
    );

  function isJobRequired(id: string, cr: KubeObject): boolean {
    if (id.startsWith('broker-user-')) return getPath(cr, 'spec', 'messageQueue', 'secretName') === undefined;
    if (id === 'broker-claim')
      return Boolean(
        getPath(cr, 'spec', 'messageQueue', 'secretName') ?? getPath(cr, 'spec', 'notifications', 'external'),
      );
    // These Jobs exist only during a change of the storage.
    if (id === 'ceph-claim' || id === 's3-claim') return false;
    if (id === 'notifications-setup') return getPath(cr, 'spec', 'notifications') !== undefined;
    // The object store has its own condition, which does not affect Ready (ADR 23).
    if (id === 'object-store') return false;
    if (id === 'discover-hosts') return usesFakeDriver(cr) || listComputeHosts(cr).length > 0;
    if (id === 'availability-zones') return usesZones(cr) && listComputeHosts(cr).length > 0;
    // A restore suspends retention.
    if (id === 'prune') return getPath(cr, 'spec', 'keep') !== undefined && !hasRestore(cr);
    if (id === 'config-check')
      return [cr['spec'], ...listNodeGroups(cr)].some(
        (each) => Object.keys(getPath(each, 'extraConfig') ?? []).length > 0,
      );
    if (id === 'policy-check') return Object.keys(getPath(cr, 'spec', 'policyOverrides') ?? {}).length > 0;
    // An image is checked only when it changes, and a new broker already has its feature flags.
    if (id === 'image-check' || id === 'feature-flags') return false;
    return !conditionalJobIds.includes(id);
  }

  /** Checks the DaemonSets of the default node group of a Nova that may run real hypervisors. */
  function checkComputeDaemonSets(cr: KubeObject): string | undefined {
    if (cr.kind !== 'Nova' || usesFakeDriver(cr)) return undefined;
    const { namespace = '', name } = cr.metadata;
    const labels = findStoredObject(ctx, Builtin.Namespace, '', namespace)?.metadata.labels;
    const isPrivileged =
      labels?.['pod-security.kubernetes.io/enforce'] === 'privileged' &&
      !listConditions(cr).some(({ reason }) => reason === 'PrivilegedDisabled');
    if (!isPrivileged || mayHaveUnobservedNodes()) return undefined;
    const isDisabled = listNodeGroups(cr).some((group) => group.name === 'default' && group.enabled === false);
    for (const objectName of [`${name}-libvirt`, ...(isDisabled ? [] : [`${name}-compute`])]) {
      if (mayBeUnobserved(`DaemonSet/${objectName}`)) continue;
      const daemonSet = findStoredObject(ctx, Builtin.DaemonSet, namespace, objectName);
      if (daemonSet === undefined) return `DaemonSet/${objectName} does not exist`;
      if (getPath(daemonSet, 'status', 'observedGeneration') !== daemonSet.metadata.generation)
        return `DaemonSet/${objectName} is not rolled out`;
    }
    return undefined;
  }

  function checkJobs(kind: KindDefinition, cr: KubeObject): string | undefined {
    const { namespace, name } = cr.metadata;
    for (const { id, type } of kind.managedResources) {
      if (type !== Builtin.Job || !isJobRequired(id, cr)) continue;
      const runs = succeededJobs.get(`${namespace}/${kind.declaration.kind.toLowerCase()}/${name}/${id}`) ?? [];
      const last = runs.at(-1);
      if (last === undefined) return `Job ${id} never succeeded`;
      const image = getPath(cr, 'spec', 'image');
      const jobImage = firstContainerImage(last) ?? '';
      const needsOtherImage =
        image !== undefined && jobImage !== image && !isSupportedRollback(String(image), jobImage);
      if (schemaJobIds.includes(id) && needsOtherImage) return `Job ${id} never succeeded with the image of the spec`;
      if (id !== 'discover-hosts') continue;
      const hostsInCell = mappedHosts.get(`${namespace}/${name}`);
      const unmapped = listComputeHosts(cr).find((host) => hostsInCell?.has(host) !== true);
      if (unmapped !== undefined) return `${unmapped} is not mapped`;
    }
    return undefined;
  }

  function checkComponents(controlPlane: KubeObject): string | undefined {
    const components = listControlledResources(ctx, controlPlane);
    for (const kind of controlPlanePhases.flat()) {
      const componentSpec = componentSpecFor(controlPlane, kind);
      const managed = components.find((other) => other.kind === kind);
      if (componentSpec === undefined && managed?.metadata.deletionTimestamp === undefined && managed !== undefined)
        return `${formatKindAndName(managed)} exists but is not in the control plane spec`;
      if (componentSpec === undefined) continue;
      if (managed === undefined) return `there is no ${kind}`;
      const desired: Readonly<Record<string, unknown>> = {
        ...componentSpec,
        ...(getPath(controlPlane, 'spec', 'availability') === 'HA' ? haDefaults[kind] : {}),
        ...(componentSpec['replicas'] !== undefined && { replicas: componentSpec['replicas'] }),
      };
      const field = Object.keys(desired).find(
        (name) => !isDeepStrictEqual(desired[name], getPath(managed, 'spec', name)),
      );
      if (field !== undefined)
        return `${formatKindAndName(managed)} does not match the field ${field} in the control plane spec`;
      // Requires that the component has been Ready at least once at its current generation. It may be unready now,
      // because the operator's cache can lag.
      if (!readyGenerations.has(generationKeyOf(managed)))
        return `${formatKindAndName(managed)} was never Ready at its generation`;
    }
    return undefined;
  }

  function checkPodConfig(
    kind: KindDefinition,
    { metadata: { namespace = '', name } }: KubeObject,
  ): string | undefined {
    const labels = { [Label.name]: kind.declaration.kind.toLowerCase(), [Label.instance]: name };
    for (const pod of ctx.api.list(Builtin.Pod, { namespace }).items) {
      const belongsToResource = Object.entries(labels).every(
        ([label, value]) => pod.metadata.labels?.[label] === value,
      );
      const owner = pod.metadata.ownerReferences?.[0]?.kind;
      if (!belongsToResource || owner === 'Job' || pod.metadata.deletionTimestamp !== undefined) continue;
      for (const [file, text] of filesAtStart.get(pod.metadata.uid ?? '') ?? []) {
        if (mayBeUnobserved(`Secret/${file.split('/')[0]}`)) continue;
        if (readSecretFile(ctx, namespace, file) !== text)
          return `${formatKindAndName(pod)} runs with an older ${file}`;
      }
    }
    return undefined;
  }

  return {
    recordPodDisruption: () => void (podDisruptedAt = ctx.clock.now()),
    recordChange: (object, isByOperator) => {
      // The labels of the Namespace also decide whether the nodes run compute Pods.
      if (['Node', 'Namespace'].includes(object.kind)) nodeChangedAt = ctx.clock.now();
      if (isByOperator) editedAt.delete(formatKindAndName(object));
      else if (ctx.hasDrift && ctx.isUserWrite()) editedAt.set(formatKindAndName(object), ctx.clock.now());
    },
    recordPodChange: (pod) => {
      const { uid = '', namespace = '' } = pod.metadata;
      const phase = getPath(pod, 'status', 'phase');
      if (phase !== 'Running' || filesAtStart.has(uid)) return;
      filesAtStart.set(
        uid,
        new Map(subPathSecretFiles(pod).map((file) => [file, readSecretFile(ctx, namespace, file)])),
      );
    },
    recordJobSuccess: (job) => {
      const { namespace, labels = {} } = job.metadata;
      const name = `${namespace}/${labels[Label.name]}/${labels[Label.instance]}/${labels[Label.component]}`;
      const runs = succeededJobs.get(name) ?? [];
      succeededJobs.set(name, runs);
      if (runs.some(({ metadata }) => metadata.uid === job.metadata.uid)) return;
      runs.push(job);
      const hostsInCell = mappedHosts.get(`${namespace}/${labels[Label.instance]}`) ?? new Set();
      mappedHosts.set(`${namespace}/${labels[Label.instance]}`, hostsInCell);
      const hosts = (getJobEnvValue(job, 'HOSTS') ?? '').split(' ');
      if (labels[Label.component] === 'discover-hosts') for (const host of hosts) hostsInCell.add(host);
      if (labels[Label.component] === 'deregister-hosts') for (const host of hosts) hostsInCell.delete(host);
    },
    clearHistory: ({ kind, metadata: { namespace, name } }) => {
      if (kind === 'Nova') mappedHosts.delete(`${namespace}/${name}`);
      for (const jobKey of succeededJobs.keys())
        if (jobKey.startsWith(`${namespace}/${kind.toLowerCase()}/${name}/`)) succeededJobs.delete(jobKey);
    },
    recordReady: (cr) => void readyGenerations.add(generationKeyOf(cr)),
    findUnreadyReason: (kind, cr) => {
      const { namespace = '', name } = cr.metadata;
      const fallback = isOpenStackService(kind) ? standardServiceObjects : [];
      for (const [type, ...suffixes] of requiredObjectsByKind[kind.declaration.kind] ?? fallback) {
        for (const suffix of suffixes) {
          const objectName = suffix.endsWith('-') ? `${suffix}${name}-0` : name + suffix;
          if (mayBeUnobserved(`${type.kind}/${objectName}`)) continue;
          if (!isRequiredBySpec(cr, type, suffix)) continue;
          const managed = findStoredObject(ctx, type, namespace, objectName);
          if (managed === undefined) return `${type.kind}/${objectName} does not exist`;
          const isWorkload = type === Builtin.Deployment || type === Builtin.StatefulSet;
          const problem = isWorkload ? checkWorkload(kind.declaration.kind, cr, managed, suffix) : undefined;
          if (problem !== undefined) return problem;
        }
      }
      return kind.declaration.kind === 'OpenStackControlPlane'
        ? checkComponents(cr)
        : (checkComputeDaemonSets(cr) ?? checkJobs(kind, cr) ?? checkPodConfig(kind, cr));
    },
  };
}

/** Returns false if the spec does not need this entry of `requiredObjectsByKind`. */
function isRequiredBySpec(cr: KubeObject, type: ResourceType, suffix: string): boolean {
  if (suffix === '-compute') return usesFakeDriver(cr);
  if (/^-server-\d$/.test(suffix)) return Number(suffix.at(-1)) < Number(getPath(cr, 'spec', 'replicas') ?? 1);
  if (suffix === '-images') return getPath(cr, 'spec', 'rbd') === undefined;
  if (suffix === 'data-') return getPath(cr, 'spec', 'replicas') !== 0;
  const isProxy = type === Builtin.Deployment && suffix === '-novncproxy';
  return !isProxy || getPath(cr, 'spec', 'consoleEndpoint') !== undefined;
}

/** Returns true if Nova runs its compute hosts as a StatefulSet. With any other driver, they run on labeled nodes. */
function usesFakeDriver(nova: object): boolean {
  return getPath(nova, 'spec', 'virtType') === 'fake';
}

function listNodeGroups(nova: object): readonly { name: string; enabled?: boolean; availabilityZone?: string }[] {
  return (getPath(nova, 'spec', 'nodeGroups') ?? []) as never;
}

function usesZones(nova: object): boolean {
  return listNodeGroups(nova).some(({ availabilityZone }) => availabilityZone !== undefined);
}

function listConditions(object: KubeObject): readonly { type: string; status: string; reason?: string }[] {
  return (getPath(object, 'status', 'conditions') ?? []) as never;
}

function isPodReady(pod: KubeObject): boolean {
  return listConditions(pod).some(({ type, status }) => type === 'Ready' && status === 'True');
}

function replicasOf(kind: string, suffix: string, spec: Readonly<Record<string, number | undefined>>): number {
  const { replicas = 1, computeReplicas = 1 } = spec;
  if (suffix === '-compute') return computeReplicas;
  if (kind === 'Memcached' || (kind === 'Neutron' && suffix !== '-server')) return Math.min(replicas, 1);
  if (kind === 'Designate' && ['-central', '-producer', '-check'].includes(suffix)) return Math.min(replicas, 1);
  if (kind !== 'OVNNetwork') return replicas;
  const field = { '-nb-db': 'northboundDBReplicas', '-sb-db': 'southboundDBReplicas' }[suffix] ?? 'northdReplicas';
  return spec[field] ?? 1;
}

function readSecretFile(ctx: InvariantContext, namespace: string, file: string): string {
  const [secret = '', key = ''] = file.split('/');
  return String(getPath(findStoredObject(ctx, Builtin.Secret, namespace, secret), 'data', key));
}
