import { Builtin, type KubeObject } from '../../../src/kube/object.ts';
import { Label } from '../../../src/machines/engine/annotations.ts';
import type { KindDefinition } from '../../../src/machines/engine/kind.ts';
import {
  getPath,
  subPathSecretFiles,
  findStoredObject,
  isConditionTrue,
  firstContainerImage,
  findManagingKind,
  formatKindAndName,
  decodeSecretValue,
  type InvariantChecker,
  isImageCompatibleWithSchema,
  type InvariantContext,
} from '../invariant-context.ts';

/**
 * The inputs of a Job's latest Pod at its start. The checker records them independently of the operator's records and
 * the Job object.
 */
interface JobEffect {
  readonly image: string;
  /** The contents of the mounted Secret files when the Pod started, keyed by `secret/key`. */
  readonly files: ReadonlyMap<string, string | undefined>;
}

/** Jobs that migrate the database to the version of their image. */
const schemaJobIds: readonly string[] = ['db-sync', 'online-migrations'];
/** Jobs that move instances. Nova stays Ready while they run, because they change nothing that its spec describes. */
const instanceJobIds: readonly string[] = ['node-maintenance', 'instance-recovery'];
/**
 * The password file of each Job that sets a password, keyed by Job ID. Each value is `<suffix>/<key>`. The Secret's
 * name is the custom resource's name plus the suffix.
 */
const passwordFileByJobId: Readonly<Record<string, string>> = {
  'db-create': '-config/database.sql',
  'endpoint-create': '-service-password/password',
};

/**
 * Checks invariant I15: when a resource reports Ready, the effects of its Jobs are final and match the spec. Effects
 * include the schema version and passwords. Every started Job counts as fully applied, even after a deletion or a
 * revert.
 */
export function createJobEffectChecker(ctx: InvariantContext): InvariantChecker {
  const lastEffects = new Map<string, JobEffect>();
  const startedPodUids = new Set<string>();
  // A user can delete a Secret before the operator observes the deletion and reports Ready. The checker then compares
  // the Job's effect with the last contents of that Secret.
  const deletedSecrets = new Map<string, KubeObject>();

  const idOf = ({ metadata: { namespace, labels } }: KubeObject): string =>
    `${namespace}/${labels?.[Label.name]}/${labels?.[Label.instance]}/${labels?.[Label.component]}`;
  const belongsTo = ({ metadata: { labels } }: KubeObject, cr: KubeObject): boolean =>
    labels?.[Label.name] === cr.kind.toLowerCase() && labels?.[Label.instance] === cr.metadata.name;
  const controllerOf = ({ metadata: { ownerReferences = [] } }: KubeObject): string | undefined =>
    ownerReferences.find(({ controller }) => controller === true)?.kind;

  function recordPodStart(pod: KubeObject): void {
    const { uid = '', namespace = '' } = pod.metadata;
    const phase = getPath(pod, 'status', 'phase');
    if (startedPodUids.has(uid) || phase === undefined || phase === 'Pending' || hasNeverStarted(pod)) return;
    startedPodUids.add(uid);
    const files = subPathSecretFiles(pod).map((file) => [file, readSecretFile(namespace, file)] as const);
    lastEffects.set(idOf(pod), {
      image: firstContainerImage({ ...pod, spec: { template: pod } } as never) ?? '',
      files: new Map(files),
    });
  }

  function readSecretFile(namespace: string, file: string): string | undefined {
    const [secret = '', key = ''] = file.split('/');
    const stored = findStoredObject(ctx, Builtin.Secret, namespace, secret);
    return decodeSecretValue(stored ?? deletedSecrets.get(`${namespace}/${secret}`), key);
  }

  /**
   * Describes a Job of `cr` that has not finished, or returns undefined. The function inspects Pods, because a Pod
   * finishes before the Job status shows it.
   */
  function findUnfinishedJob(cr: KubeObject): string | undefined {
    const { namespace = '' } = cr.metadata;
    const isDeploymentWork = (object: KubeObject): boolean =>
      belongsTo(object, cr) && !instanceJobIds.includes(object.metadata.labels?.[Label.component] ?? '');
    const pods = ctx.api
      .list(Builtin.Pod, { namespace })
      .items.filter((pod) => isDeploymentWork(pod) && controllerOf(pod) === 'Job');
    const activePod = pods.find((pod) => !['Succeeded', 'Failed'].includes(String(getPath(pod, 'status', 'phase'))));
    if (activePod !== undefined) return `a Pod of ${activePod.metadata.ownerReferences?.[0]?.name} has not finished`;
    const pendingJob = ctx.api
      .list(Builtin.Job, { namespace })
      .items.find(
        (job) =>
          isDeploymentWork(job) &&
          !isConditionTrue(job, 'Complete') &&
          !isConditionTrue(job, 'Failed') &&
          !pods.some((pod) => pod.metadata.ownerReferences?.[0]?.uid === job.metadata.uid),
      );
    return pendingJob && `${formatKindAndName(pendingJob)} has not started`;
  }

  function findMismatch(kind: KindDefinition, cr: KubeObject): string | undefined {
    const { namespace = '', name } = cr.metadata;
    const unfinished = findUnfinishedJob(cr);
    if (unfinished !== undefined) return unfinished;
    const workload = ctx.api
      .list(Builtin.Deployment, { namespace })
      .items.find(
        (item) => belongsTo(item, cr) && ['api', 'server'].includes(item.metadata.labels?.[Label.component] ?? ''),
      );
    for (const { id } of kind.managedResources) {
      const effect = lastEffects.get(`${namespace}/${kind.declaration.kind.toLowerCase()}/${name}/${id}`);
      if (effect === undefined) continue;
      const runningImage = workload && firstContainerImage(workload);
      if (
        schemaJobIds.includes(id) &&
        runningImage !== undefined &&
        !isImageCompatibleWithSchema(runningImage, effect.image)
      )
        return `the last ${id} that started used ${effect.image}, and ${runningImage} runs`;
      const file = passwordFileByJobId[id] === undefined ? undefined : name + passwordFileByJobId[id];
      if (file !== undefined && effect.files.has(file) && effect.files.get(file) !== readSecretFile(namespace, file))
        return `the last ${id} that started used a different ${file}`;
    }
    return undefined;
  }

  /**
   * Describes a mismatch between the database's password and the password in the Secret. This check runs only at the
   * end of a run, because a Secret edit can race with a Ready status write.
   */
  function findPasswordMismatch(kind: KindDefinition, cr: KubeObject): string | undefined {
    if (!kind.managedResources.some(({ id }) => id === 'db-create')) return undefined;
    const { namespace = '', name } = cr.metadata;
    const secret = String(getPath(cr, 'spec', 'database', 'secretName') ?? `${name}-db-password`);
    const desiredPassword = readSecretFile(namespace, `${secret}/password`);
    const sql = lastEffects
      .get(`${namespace}/${cr.kind.toLowerCase()}/${name}/db-create`)
      ?.files.get(`${name}-config/database.sql`);
    if (desiredPassword === undefined || sql === undefined || sql.includes(`'${desiredPassword}'`)) return undefined;
    return `its database has a different password than Secret/${secret}`;
  }

  return {
    onObjectChanged: ({ type, object, previous }, request) => {
      if (object.kind === 'Secret' && type === 'DELETED')
        deletedSecrets.set(`${object.metadata.namespace}/${object.metadata.name}`, object);
      if (object.kind === 'Pod') {
        if (type !== 'DELETED' && findManagingKind(ctx, object) !== undefined && controllerOf(object) === 'Job')
          recordPodStart(object);
        return;
      }
      const kind = ctx.kinds.find(({ declaration }) => declaration.kind === object.kind);
      if (kind === undefined || type !== 'MODIFIED' || request === undefined) return;
      if (!isReady(object) || (previous !== undefined && isReady(previous))) return;
      const problem = findMismatch(kind, object);
      if (problem !== undefined)
        ctx.reportViolation('I15', `${formatKindAndName(object)} reports Ready, but ${problem}`);
    },
    onRunEnd: () => {
      // At the end of a run, the operator must have recreated each deleted Secret.
      deletedSecrets.clear();
      for (const kind of ctx.kinds) {
        for (const cr of ctx.api.list(kind.type).items) {
          const problem = isReady(cr) ? (findMismatch(kind, cr) ?? findPasswordMismatch(kind, cr)) : undefined;
          if (problem !== undefined)
            ctx.reportViolation('I15', `${formatKindAndName(cr)} is Ready at the end, but ${problem}`);
        }
      }
    },
  };
}

/** Returns true if the Pod was deleted before its containers ran. Such a Pod also has the phase Failed. */
function hasNeverStarted(pod: KubeObject): boolean {
  const containers = (getPath(pod, 'status', 'containerStatuses') ?? []) as object[];
  const exitCodeOf = (item: object): unknown => getPath(item, 'state', 'terminated', 'exitCode');
  return getPath(pod, 'status', 'phase') === 'Failed' && containers.every((item) => exitCodeOf(item) === 137);
}

/** Returns true if the resource is Ready at its current generation. */
function isReady(cr: KubeObject): boolean {
  return isConditionTrue(cr, 'Ready') && getPath(cr, 'status', 'observedGeneration') === cr.metadata.generation;
}
