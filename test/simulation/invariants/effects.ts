import { Builtin, type KubeObject } from '../../../src/kube/object.ts';
import { Label } from '../../../src/machines/engine/annotations.ts';
import type { Kind } from '../../../src/machines/engine/kind.ts';
import {
  at,
  filesOf,
  find,
  hasCondition,
  imageOf,
  kindOf,
  nameOf,
  secretText,
  type Check,
  worksOn,
  type Truth,
} from '../truth.ts';

/** What the last Pod of a Job that has begun did, or may have done: no record says so, and no Job that is there now. */
interface Effect {
  readonly image: string;
  /** What was in the files that it read as it began, `secret/key` → text. */
  readonly files: ReadonlyMap<string, string | undefined>;
}

/** Jobs that leave a schema of their image. */
const ofImage: readonly string[] = ['db-sync', 'online-migrations'];
/** Jobs that leave a password, and the file or Secret that they have it from. */
const ofPassword: Readonly<Record<string, string>> = {
  'db-create': '-config/database.sql',
  'endpoint-create': '-service-password/password',
};

/**
 * I15: what Jobs have left behind is what is wanted when Ready is said, and nothing is there that may yet change it. A Job
 * that began has done its work for all that anybody knows, whether or not it is still there, or what it was for is.
 */
export function effects(truth: Truth): Check {
  const last = new Map<string, Effect>();
  const begun = new Set<string>();

  const idOf = ({ metadata: { namespace, labels } }: KubeObject): string =>
    `${namespace}/${labels?.[Label.name]}/${labels?.[Label.instance]}/${labels?.[Label.component]}`;
  const isOf = ({ metadata: { labels } }: KubeObject, cr: KubeObject): boolean =>
    labels?.[Label.name] === cr.kind.toLowerCase() && labels?.[Label.instance] === cr.metadata.name;
  const controllerOf = ({ metadata: { ownerReferences = [] } }: KubeObject): string | undefined =>
    ownerReferences.find(({ controller }) => controller === true)?.kind;

  function begins(pod: KubeObject): void {
    const { uid = '', namespace = '' } = pod.metadata;
    const phase = at(pod, 'status', 'phase');
    if (begun.has(uid) || phase === undefined || phase === 'Pending' || isUnstarted(pod)) return;
    begun.add(uid);
    const files = filesOf(pod).map((file) => [file, textAt(namespace, file)] as const);
    last.set(idOf(pod), { image: imageOf({ ...pod, spec: { template: pod } } as never) ?? '', files: new Map(files) });
  }

  function textAt(namespace: string, file: string): string | undefined {
    const [secret = '', key = ''] = file.split('/');
    return secretText(find(truth, Builtin.Secret, namespace, secret), key);
  }

  /** A Job that may still do something; the operator may know that its Pod has ended before its own status tells. */
  function atWork(cr: KubeObject): string | undefined {
    const { namespace = '' } = cr.metadata;
    const pods = truth.api
      .list(Builtin.Pod, { namespace })
      .items.filter((pod) => isOf(pod, cr) && controllerOf(pod) === 'Job');
    const runs = pods.find((pod) => !['Succeeded', 'Failed'].includes(String(at(pod, 'status', 'phase'))));
    if (runs !== undefined) return `a Pod of ${runs.metadata.ownerReferences?.[0]?.name} has not ended`;
    const waits = truth.api
      .list(Builtin.Job, { namespace })
      .items.find(
        (job) =>
          isOf(job, cr) &&
          !hasCondition(job, 'Complete') &&
          !hasCondition(job, 'Failed') &&
          !pods.some((pod) => pod.metadata.ownerReferences?.[0]?.uid === job.metadata.uid),
      );
    return waits && `${nameOf(waits)} has not begun`;
  }

  function wrong(kind: Kind, cr: KubeObject): string | undefined {
    const { namespace = '', name } = cr.metadata;
    const working = atWork(cr);
    if (working !== undefined) return working;
    const workload = truth.api
      .list(Builtin.Deployment, { namespace })
      .items.find((one) => isOf(one, cr) && ['api', 'server'].includes(one.metadata.labels?.[Label.component] ?? ''));
    for (const { id } of kind.children) {
      const effect = last.get(`${namespace}/${kind.declaration.kind.toLowerCase()}/${name}/${id}`);
      if (effect === undefined) continue;
      const runs = workload && imageOf(workload);
      if (ofImage.includes(id) && runs !== undefined && !worksOn(runs, effect.image))
        return `the last ${id} that began was of ${effect.image}, and ${runs} runs`;
      const file = ofPassword[id] === undefined ? undefined : name + ofPassword[id];
      if (file !== undefined && effect.files.has(file) && effect.files.get(file) !== textAt(namespace, file))
        return `the last ${id} that began had another ${file}`;
    }
    return undefined;
  }

  /** By hand, and not at each Ready: a person may change it while that is being said. */
  function password(kind: Kind, cr: KubeObject): string | undefined {
    if (!kind.children.some(({ id }) => id === 'db-create')) return undefined;
    const { namespace = '', name } = cr.metadata;
    const secret = String(at(cr, 'spec', 'database', 'secretName') ?? `${name}-db-password`);
    const wanted = textAt(namespace, `${secret}/password`);
    const sql = last
      .get(`${namespace}/${cr.kind.toLowerCase()}/${name}/db-create`)
      ?.files.get(`${name}-config/database.sql`);
    if (wanted === undefined || sql === undefined || sql.includes(`'${wanted}'`)) return undefined;
    return `its database has another password than Secret/${secret}`;
  }

  return {
    changed: ({ type, object, previous }, by) => {
      if (object.kind === 'Pod') {
        if (type !== 'DELETED' && kindOf(truth, object) !== undefined && controllerOf(object) === 'Job') begins(object);
        return;
      }
      const kind = truth.kinds.find(({ declaration }) => declaration.kind === object.kind);
      if (kind === undefined || type !== 'MODIFIED' || by === undefined) return;
      if (!isReady(object) || (previous !== undefined && isReady(previous))) return;
      const what = wrong(kind, object);
      if (what !== undefined) truth.breach('I15', `${nameOf(object)} says it is Ready, but ${what}`);
    },
    ended: () => {
      for (const kind of truth.kinds) {
        for (const cr of truth.api.list(kind.type).items) {
          const what = isReady(cr) ? (wrong(kind, cr) ?? password(kind, cr)) : undefined;
          if (what !== undefined) truth.breach('I15', `${nameOf(cr)} is Ready at the end, but ${what}`);
        }
      }
    },
  };
}

/** Its containers never ran: it was deleted before, which ends it too. */
function isUnstarted(pod: KubeObject): boolean {
  const containers = (at(pod, 'status', 'containerStatuses') ?? []) as object[];
  const code = (one: object): unknown => at(one, 'state', 'terminated', 'exitCode');
  return at(pod, 'status', 'phase') === 'Failed' && containers.every((one) => code(one) === 137);
}

/** At its present generation. */
function isReady(cr: KubeObject): boolean {
  return hasCondition(cr, 'Ready') && at(cr, 'status', 'observedGeneration') === cr.metadata.generation;
}
