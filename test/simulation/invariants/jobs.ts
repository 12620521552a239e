import { isDeepStrictEqual } from 'node:util';
import { Builtin, type KubeObject } from '../../../src/kube/object.ts';
import { Label } from '../../../src/machines/engine/annotations.ts';
import type { KindDefinition } from '../../../src/machines/engine/kind.ts';
import type { SimulatedRequest } from '../network.ts';
import {
  getPath,
  findStoredObject,
  isDataDeletedWithResource,
  isConditionTrue,
  firstContainerImage,
  isDatabaseJob,
  findManagingKind,
  formatKindAndName,
  normalizeServiceImage,
  findSucceededJob,
  dependencyNamesOf,
  getJobEnvValue,
  isImageCompatibleWithSchema,
  type InvariantChecker,
  type InvariantContext,
} from '../invariant-context.ts';
import { Annotation } from '../../../src/machines/openstack/operator.ts';

/**
 * Functions that return a Job's defining input, such as its image, keyed by Job ID. A Job may succeed only once per
 * input and database volume.
 */
const identityByJobId: Readonly<Record<string, (job: KubeObject) => string | undefined>> = {
  'db-sync': firstContainerImage,
  'online-migrations': firstContainerImage,
  'cell-setup': (job) => getJobEnvValue(job, 'CELL'),
};

/** Identifies one run of a Job. `input` is usually the image. `dataId` identifies the database volume of the run. */
interface RunIdentity {
  readonly input: string;
  readonly dataId: string;
}

/**
 * The kinds that must have been Ready before the operator creates a database Job, a Keystone catalog Job or a workload.
 * A kind applies only if the custom resource depends on it.
 */
const requiredDependencies: Readonly<Record<'database' | 'catalog' | 'workload', readonly string[]>> = {
  database: ['MariaDB'],
  catalog: ['Keystone'],
  workload: ['MariaDB', 'Memcached', 'RabbitMQ', 'OVNNetwork', 'Keystone'],
};

const workloadKinds: readonly string[] = ['Deployment', 'StatefulSet', 'DaemonSet'];

/**
 * Checks invariants I1, I2, I3 and I14: database Jobs run in order, one at a time, only once, and after their
 * dependencies were Ready.
 */
export function createJobOrderChecker(ctx: InvariantContext): InvariantChecker {
  /** The input and the database volume of the last successful run of each Job. */
  const lastSuccessfulRuns = new Map<string, RunIdentity>();
  /** The inputs annotation that the operator set on the last successful run of each Job. */
  const lastSuccessfulInputs = new Map<string, string>();
  /**
   * The succeeded Jobs that may run again. A Job qualifies after a run with different inputs starts, or after its
   * recorded success is invalidated.
   */
  const invalidatedJobs = new Set<string>();
  /** Maps the UID of a restored PVC to the UID of the original PVC. */
  const restoredVolumes = new Map<string, string>();
  const dataIds = new Map<string, string>();
  /**
   * For each succeeded Job, the number of the last API request sent before the success. That request and earlier ones
   * can reach the server after the success.
   */
  const succeededAt = new Map<string, number>();
  let lastSent = 0;
  const recordedJobUids = new Set<string>();
  const runningPods = new Map<string, Set<string>>();
  const everReady = new Set<string>();

  const resourceKeyOf = ({ metadata: { namespace, labels } }: KubeObject) =>
    `${namespace}/${labels?.[Label.name]}/${labels?.[Label.instance]}`;
  const componentOf = (object: KubeObject) => object.metadata.labels?.[Label.component] ?? '';
  const ownerOf = (object: KubeObject): { kind: KindDefinition; cr: KubeObject } | undefined => {
    const kind = findManagingKind(ctx, object);
    const name = object.metadata.labels?.[Label.instance] ?? '';
    const cr = kind && findStoredObject(ctx, kind.type, object.metadata.namespace ?? '', name);
    return kind === undefined || cr === undefined ? undefined : { kind, cr };
  };
  const dataIdOf = (object: KubeObject): string => {
    const ref = getPath(ownerOf(object)?.cr, 'spec', 'mariadbRef') ?? 'mariadb';
    const claim = findStoredObject(
      ctx,
      Builtin.PersistentVolumeClaim,
      object.metadata.namespace ?? '',
      `data-${ref}-0`,
    );
    const uid = claim?.metadata.uid ?? 'none';
    return restoredVolumes.get(uid) ?? uid;
  };
  const usesDatabase = (object: KubeObject): boolean => {
    const kind = findManagingKind(ctx, object);
    return kind !== undefined && isDatabaseJob(kind, componentOf(object));
  };
  const runIdentityOf = (object: KubeObject): RunIdentity => ({
    input: normalizeServiceImage((identityByJobId[componentOf(object)] ?? firstContainerImage)(object) ?? ''),
    dataId: dataIdOf(object),
  });

  /**
   * Returns the dependencies of a Job or workload, as `Kind/name`. Each must have been Ready before the object is
   * created. They come from `requiredDependencies` and from the object's provisioning step.
   */
  function dependenciesOf(object: KubeObject): readonly string[] {
    const owner = ownerOf(object);
    if (owner === undefined) return [];
    const { kind, cr } = owner;
    const isJob = object.kind === 'Job';
    const category = !isJob ? 'workload' : isDatabaseJob(kind, componentOf(object)) ? 'database' : 'catalog';
    const step = Object.values(kind.plan.steps).find(({ resources }) =>
      resources.some(({ id }) => id === componentOf(object)),
    );
    // The storage checks connect only to the storage, and the other checks connect to nothing.
    const required = /^((ceph|policy|config|image)-check|(ceph|s3)-claim)$/.test(componentOf(object))
      ? []
      : requiredDependencies[category];
    const declared = (step?.dependsOn ?? []).map((dependency) => kind.plan.dependencies?.[dependency]?.kind ?? '');
    return [...new Set([...required, ...declared])].flatMap((dependency) =>
      dependencyNamesOf(ctx, cr, dependency).map((name) => `${dependency}/${name}`),
    );
  }

  /**
   * Returns the Jobs that must succeed before the given Job starts. db-create needs none, db-sync needs db-create, and
   * every other Job needs both.
   */
  const prerequisiteJobsOf = (object: KubeObject): readonly string[] =>
    ({ 'db-create': [], 'db-sync': ['db-create'] })[componentOf(object)] ?? ['db-create', 'db-sync'];

  const jobKeyOf = (object: KubeObject) => `${resourceKeyOf(object)}/${componentOf(object)}`;
  const inputsOf = (object: KubeObject) => object.metadata.annotations?.[Annotation.key];

  function checkJobStart(object: KubeObject, request: SimulatedRequest | undefined): void {
    const job = jobKeyOf(object);
    const isLate = request !== undefined && request.number > 0 && request.number <= (succeededAt.get(job) ?? -1);
    if (isLate) invalidatedJobs.add(job);
    const key = inputsOf(object);
    const isCleanUp =
      findManagingKind(ctx, object)?.plan.cleanUp?.some(({ id }) => id === componentOf(object)) === true;
    if (
      !invalidatedJobs.has(job) &&
      componentOf(object) in identityByJobId &&
      isDeepStrictEqual(lastSuccessfulRuns.get(job), runIdentityOf(object))
    )
      ctx.reportViolation(
        'I3',
        `${formatKindAndName(object)} runs again with ${JSON.stringify(runIdentityOf(object))}, which had succeeded`,
      );
    // An image check changes nothing, and its result is discarded if the change is withdrawn before it is recorded.
    const mayRepeat = isCleanUp || componentOf(object) === 'image-check';
    if (!invalidatedJobs.has(job) && !mayRepeat && lastSuccessfulInputs.get(job) === key)
      ctx.reportViolation('I3', `${formatKindAndName(object)} runs again for ${key}, which had succeeded`);
    const hasDifferentInputs =
      componentOf(object) in identityByJobId
        ? !isDeepStrictEqual(lastSuccessfulRuns.get(job), runIdentityOf(object))
        : lastSuccessfulInputs.get(job) !== key;
    if (hasDifferentInputs) invalidatedJobs.add(job);
    if (!isCleanUp && usesDatabase(object)) {
      const missing = prerequisiteJobsOf(object).find(
        (id) => !lastSuccessfulRuns.has(`${resourceKeyOf(object)}/${id}`),
      );
      if (missing !== undefined)
        ctx.reportViolation('I1', `${formatKindAndName(object)} starts before ${missing} had succeeded`);
    }
  }

  function recordJobSuccess(object: KubeObject): void {
    if (recordedJobUids.has(object.metadata.uid ?? '')) return;
    recordedJobUids.add(object.metadata.uid ?? '');
    invalidatedJobs.delete(jobKeyOf(object));
    succeededAt.set(jobKeyOf(object), lastSent);
    lastSuccessfulRuns.set(jobKeyOf(object), runIdentityOf(object));
    const key = inputsOf(object);
    if (key !== undefined) lastSuccessfulInputs.set(jobKeyOf(object), key);
  }

  function checkMutualExclusion(object: KubeObject, type: string): void {
    const phase = getPath(object, 'status', 'phase');
    const pods = runningPods.get(resourceKeyOf(object)) ?? new Set();
    runningPods.set(resourceKeyOf(object), pods);
    if (type === 'DELETED' || phase === 'Succeeded' || phase === 'Failed') pods.delete(object.metadata.name);
    else pods.add(object.metadata.name);
    if (type === 'ADDED' && pods.size > 1)
      ctx.reportViolation('I2', `database Jobs run concurrently: ${[...pods].join(', ')}`);
  }

  /** Records a user's confirmation that a new volume contains the data of the previous one. */
  function recordAcceptedData({ kind, metadata: { namespace, name, annotations } }: KubeObject): void {
    const [uid = '', verdict] = annotations?.[Annotation.acceptData]?.split('=') ?? [];
    const before = dataIds.get(`${namespace}/${kind}/${name}`);
    if (['restored', 'moved'].includes(verdict ?? '') && before !== undefined && before !== uid)
      restoredVolumes.set(uid, before);
  }

  /**
   * Clears the history of a resource whose data was deleted, so that a new resource with the same name starts fresh.
   */
  function clearHistory({ kind, metadata: { namespace, name } }: KubeObject): void {
    const belongsToResource = (job: string): boolean => job.startsWith(`${namespace}/${kind.toLowerCase()}/${name}/`);
    for (const history of [lastSuccessfulRuns, lastSuccessfulInputs])
      for (const job of history.keys()) if (belongsToResource(job)) history.delete(job);
    dataIds.delete(`${namespace}/${kind}/${name}`);
  }

  function recordInvalidations(object: KubeObject): void {
    const checkpoint = JSON.parse(object.metadata.annotations?.[Annotation.record] ?? '{}') as { jobs?: object };
    for (const [id, key] of Object.entries(checkpoint.jobs ?? {}))
      if (getPath(key, 'invalidatedBy') !== undefined) invalidatedJobs.add(`${resourceKeyOf(object)}/${id}`);
  }

  return {
    onRequestSent: ({ number }) => void (lastSent = number),
    onObjectChanged: ({ type, object, previous }, request) => {
      if (ctx.kinds.some((kind) => kind.declaration.kind === object.kind)) {
        const name = `${object.metadata.namespace}/${formatKindAndName(object)}`;
        if (isConditionTrue(object, 'Ready')) everReady.add(name);
        if (type === 'DELETED' && isDataDeletedWithResource(previous ?? object)) clearHistory(object);
        recordAcceptedData(object);
        const dataID = getPath(object, 'status', 'dataID');
        const isEmpty = object.metadata.annotations?.[Annotation.acceptData] === `${String(dataID)}=empty`;
        if (typeof dataID === 'string' && (isEmpty || !dataIds.has(name))) dataIds.set(name, dataID);
        return;
      }
      const kind = findManagingKind(ctx, object);
      if (kind === undefined) return;
      if (object.kind === 'Secret' && request !== undefined) recordInvalidations(object);
      const isWorkload = workloadKinds.includes(object.kind ?? '');
      if (type === 'ADDED' && request !== undefined && (object.kind === 'Job' || isWorkload)) {
        for (const dependency of dependenciesOf(object)) {
          if (!everReady.has(`${object.metadata.namespace}/${dependency}`))
            ctx.reportViolation('I14', `${formatKindAndName(object)} was created before ${dependency} had been Ready`);
        }
      }
      if (object.kind === 'Job' && type === 'ADDED') checkJobStart(object, request);
      const succeeded = findSucceededJob(ctx, object);
      if (succeeded !== undefined) recordJobSuccess(succeeded);
      if (object.kind === 'Pod' && usesDatabase(object)) checkMutualExclusion(object, type);
      const changesImage =
        request !== undefined &&
        isWorkload &&
        type !== 'DELETED' &&
        firstContainerImage(object) !== (previous && firstContainerImage(previous));
      // A drain guard only sleeps, so its image does not depend on the schema.
      const runsService = !componentOf(object).startsWith('drain-guard');
      if (changesImage && runsService && kind.managedResources.some((managed) => managed.id === 'db-sync')) {
        const schemaRun = lastSuccessfulRuns.get(`${resourceKeyOf(object)}/db-sync`);
        if (
          schemaRun?.dataId !== dataIdOf(object) ||
          !isImageCompatibleWithSchema(firstContainerImage(object) ?? '', schemaRun.input)
        )
          ctx.reportViolation(
            'I1',
            `${formatKindAndName(object)} has ${firstContainerImage(object)} before its schema was created`,
          );
      }
    },
  };
}
