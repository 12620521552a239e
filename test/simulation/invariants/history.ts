import { isDeepStrictEqual } from 'node:util';
import type { Condition, KubeObject } from '../../../src/kube/object.ts';
import { RunIndex } from '../../../src/tools/diagnosis/history/activity.ts';
import { Label } from '../../../src/machines/engine/annotations.ts';
import { isIncident, listRuns, type Run } from '../../../src/machines/engine/status/run.ts';
import {
  firstContainerImage,
  formatKindAndName,
  getPath,
  type InvariantChecker,
  type InvariantContext,
} from '../invariant-context.ts';

/** What happened to one custom resource, according to the stored objects. Times are in epoch milliseconds. */
interface Facts {
  latest: KubeObject;
  /** The history must be complete from this time. It moves when a client other than the operator replaces the status. */
  since: number;
  wasReady: boolean;
  /** The periods with `Available=False`. `isRequired` is false during the first deployment. */
  downtime: { start: number; end: number; isRequired: boolean }[];
  readonly specs: unknown[];
  /** For each generation: whether the operator owned spec fields, and the generation that the parent had then. */
  readonly writes: Map<number, { isByOperator: boolean; parentGeneration: number }>;
  /** The spec at the last write of the operator that has reconciled a generation or saved its revision. */
  reconciledSpec?: unknown;
}

/** A condition rounds its time down to a second. */
const toSeconds = (time: string | undefined, fallback: number): number =>
  time === undefined ? fallback : Math.floor(Date.parse(time) / 1000) * 1000;

const conditionOf = (cr: KubeObject, type: string): Condition | undefined =>
  (getPath(cr, 'status', 'conditions') as Condition[] | undefined)?.find((condition) => condition.type === type);

/** Returns the value of a path such as `spec.flavors[small].vcpus`, in which a list item has its name in brackets. */
function getField(spec: unknown, path: string): unknown {
  return [...path.matchAll(/\.([^.[]+)|\[([^\]]+)\]/g)].reduce(
    (parent, [, key = '', name]) =>
      name !== undefined && Array.isArray(parent)
        ? parent.find((item) => getPath(item, 'name') === name)
        : getPath(parent, key),
    spec,
  );
}

/** Checks invariant I21: the history invents nothing, omits no downtime and no spec change, and blames the right change. */
export function createHistoryChecker(ctx: InvariantContext): InvariantChecker {
  const operatorName = ctx.kinds[0]?.operator.name;
  const factsByUid = new Map<string, Facts>();
  /** The images of all workloads, and the UIDs of all Jobs that did not succeed, by the name of their custom resource. */
  const [images, unsuccessfulJobs] = [new Map<string, Set<string>>(), new Map<string, Set<string>>()];
  const migrationImages = new Map<string, Set<string>>();
  const setOf = (sets: typeof images, key: string) => sets.get(key) ?? sets.set(key, new Set()).get(key)!;
  const report = (cr: KubeObject, message: string) =>
    ctx.reportViolation('I21', `The history of ${formatKindAndName(cr)} ${message}`);

  function recordManagedObject(object: KubeObject): void {
    const owner = object.metadata.labels?.[Label.instance] ?? '';
    if (object.kind === 'Deployment' || object.kind === 'StatefulSet')
      setOf(images, owner).add(firstContainerImage(object) ?? '');
    if (object.kind === 'Job' && object.metadata.name.endsWith('-db-sync'))
      setOf(migrationImages, owner).add(firstContainerImage(object) ?? '');
    if (object.kind !== 'Job') return;
    setOf(unsuccessfulJobs, owner)[getPath(object, 'status', 'succeeded') === 1 ? 'delete' : 'add'](
      object.metadata.uid ?? '',
    );
  }

  function recordStatus(facts: Facts, cr: KubeObject): void {
    const { status, lastTransitionTime } = conditionOf(cr, 'Available') ?? {};
    const open = facts.downtime.find(({ end }) => end === Infinity);
    const time = toSeconds(lastTransitionTime, 0);
    if (status === 'False' && open === undefined)
      facts.downtime.push({ start: time, end: Infinity, isRequired: facts.wasReady });
    if (status !== 'False' && status !== undefined && open !== undefined) open.end = time;
    // The history ends when the deletion starts.
    if (cr.metadata.deletionTimestamp !== undefined)
      for (const period of facts.downtime) period.isRequired &&= period.end !== Infinity;
    facts.wasReady ||= conditionOf(cr, 'Ready')?.status === 'True' && getPath(cr, 'status', 'workflows') === undefined;
  }

  function checkSpecChange({ reconciledSpec, latest }: Facts, cr: KubeObject): void {
    if (reconciledSpec === undefined || isDeepStrictEqual(reconciledSpec, cr['spec'])) return;
    const [before, after] = [latest, cr].map((each) => listRuns(each).flatMap(({ changes }) => changes));
    if (isDeepStrictEqual(before, after)) report(cr, `omits the change to generation ${cr.metadata.generation}`);
  }

  function checkDowntime({ latest, downtime, since }: Facts, runs: readonly Run[]): void {
    const recorded = runs
      .flatMap(({ disruptions }) => disruptions)
      .filter(({ available, cause }) => !available && cause.reason !== 'Unobserved')
      .map(({ startTime, endTime }) => ({ start: toSeconds(startTime, 0), end: toSeconds(endTime, Infinity) }))
      .sort((a, b) => a.start - b.start || a.end - b.end);
    const overlaps = (a: (typeof recorded)[0]) => (b: typeof a) => a.start <= b.end && b.start <= a.end;
    for (const period of recorded)
      if (period.start > since && !downtime.some(overlaps(period)))
        report(latest, `invents downtime at ${new Date(period.start).toISOString()}`);
    for (const { start, end, isRequired } of downtime) {
      if (!isRequired || start < Math.max(since, toSeconds(runs[0]?.startTime, 0))) continue;
      const covered = recorded.reduce(
        (until, next) =>
          next.start <= Math.max(until, start) && next.end >= start ? Math.max(until, next.end) : until,
        -1,
      );
      if (covered < end) report(latest, `omits downtime at ${new Date(start).toISOString()}`);
    }
  }

  function checkFields({ latest, specs }: Facts, { changes }: Run): void {
    for (const { path: field, from, to } of changes.flatMap(({ fields }) => fields)) {
      const [root, section = '', ...key] = field.split('.');
      const values = specs.map((spec) => getField(spec, field) ?? getPath(spec, section, key.join('.')));
      const texts = values.map((each) => (typeof each === 'string' ? each : JSON.stringify(each ?? null)));
      for (const value of [from, to])
        if (value !== undefined && !texts.some((text) => text.startsWith(value)))
          report(latest, `invents the value ${value} of ${field}`);
      if (root === 'spec' && values.every((value) => isDeepStrictEqual(value, values[0])))
        report(latest, `invents a change of ${field}`);
    }
  }

  function checkClaims({ latest }: Facts, { transitions, message, failedAttempts }: Run): void {
    const { name } = latest.metadata;
    const ownImages = [...images].flatMap(([owner, each]) => (owner.startsWith(name) ? [...each] : []));
    // RabbitMQ records its server version, whereas Kolla's tags name the release.
    const releases: Record<string, string> = { '4.0': '2025.1', '4.1': '2025.2', '4.2': '2026.1', '4.3': '2026.2' };
    for (const version of /^(?:Upgraded|Rolled back) from (\S+) to (\S+)$/.exec(message)?.slice(1) ?? [])
      if (!ownImages.some((image) => image.includes(`:${version}`) || image.includes(`/rabbitmq:${releases[version]}`)))
        report(latest, `claims '${message}', but no workload had ${version}`);
    for (const { reason } of latest.kind === 'OpenStackControlPlane' ? transitions : []) {
      const [, service] = /^(\w+) (?:upgraded|rolled back) and Ready$/.exec(reason) ?? [];
      const owner = `${name}-${service?.toLowerCase()}`;
      // An upgrade whose migration has failed is rolled back before any workload has changed.
      const attempted = reason.includes('rolled back') ? setOf(migrationImages, owner) : [];
      if (service !== undefined && new Set([...setOf(images, owner), ...attempted]).size < 2)
        report(latest, `claims '${reason}', but the service never changed its image`);
    }
    if (failedAttempts > setOf(unsuccessfulJobs, name).size)
      report(latest, `invents ${failedAttempts} failed attempts`);
  }

  /** An edit must name a parent's change only if the operator made it, and never a change that came later. */
  function checkEdits({ latest, writes }: Facts, { changes }: Run): void {
    for (const { id = '', origin, manager } of changes) {
      const write = id.startsWith(`${latest.kind}/`) ? writes.get(Number(id.split('@')[1])) : undefined;
      if (write === undefined || origin === undefined) continue;
      if (![...writes.values()].some(({ isByOperator }) => isByOperator) || (manager ?? operatorName) !== operatorName)
        report(latest, `attributes the edit ${id} of a user to ${origin}`);
      if (Number(origin.split('@')[1]) > write.parentGeneration)
        report(latest, `attributes the edit ${id} to ${origin}, which did not exist yet`);
    }
  }

  /** An edit must neither end an incident nor take its downtime or its blame. */
  function checkIncidents({ latest }: Facts): void {
    const index = new RunIndex([latest]);
    const runs = index.listRuns(latest);
    for (const incident of runs.filter(isIncident)) {
      const failures = incident.disruptions.filter(({ isPlanned }) => isPlanned !== true);
      for (const period of incident.disruptions) {
        const change = index.find(incident, period.origin);
        if (change === undefined || isIncident(change) || period.count !== undefined) continue;
        const editTime = toSeconds(change.startTime, 0);
        if (period.isPlanned !== true && toSeconds(period.startTime, Infinity) < editTime)
          report(latest, `blames ${period.origin} for incident ${incident.id}, which began earlier`);
        const isEarlierOutage = ({ available, origin, startTime, endTime }: typeof period): boolean =>
          !available &&
          origin !== period.origin &&
          toSeconds(startTime, Infinity) < editTime &&
          toSeconds(endTime, Infinity) > toSeconds(period.startTime, 0);
        if (!period.available && failures.some(isEarlierOutage))
          report(latest, `counts the downtime of incident ${incident.id} for change ${change.id}`);
      }
      if (!['InProgress', 'Recovered', 'Unknown'].includes(incident.outcome) || incident.changes.length > 0)
        report(latest, `lets an edit end incident ${incident.id}`);
    }
  }

  function recordWrite({ writes }: Facts, cr: KubeObject, previous: KubeObject | undefined): void {
    const identify = (each: KubeObject | undefined) => [each?.metadata.generation, each?.metadata.annotations];
    if (isDeepStrictEqual(identify(previous), identify(cr))) return;
    const { generation = 0, ownerReferences = [], managedFields = [] } = cr.metadata;
    const parent = factsByUid.get(ownerReferences.find(({ controller }) => controller)?.uid ?? '');
    const isByOperator = managedFields.some(
      ({ manager, fieldsV1 = {} }) => manager === operatorName && 'f:spec' in fieldsV1,
    );
    writes.set(generation, { isByOperator, parentGeneration: Math.max(0, ...(parent?.writes.keys() ?? [Infinity])) });
  }

  return {
    onObjectChanged: ({ type, object, previous }, request) => {
      if (!ctx.kinds.some((kind) => kind.type.kind === object.kind)) return recordManagedObject(object);
      if (type === 'DELETED') return;
      const uid = object.metadata.uid ?? '';
      const facts: Facts = factsByUid.get(uid) ?? {
        latest: object,
        since: 0,
        wasReady: false,
        downtime: [],
        writes: new Map(),
        specs: [previous?.['spec'] ?? object['spec']],
      };
      factsByUid.set(uid, facts);
      recordWrite(facts, object, previous);
      if (!isDeepStrictEqual(facts.specs.at(-1), object['spec'])) facts.specs.push(object['spec']);
      const isStatusWrite = request?.verb === 'replace';
      const expected = (isStatusWrite ? previous : object)?.['status'];
      // A user or an etcd restore has replaced the status, and with it the history.
      if (!isDeepStrictEqual(facts.latest['status'], expected))
        Object.assign(facts, { since: ctx.clock.now(), wasReady: false, downtime: [], reconciledSpec: undefined });
      // The operator saves a revision before it reconciles that generation. That write must record the edit.
      const [oldRevision, revision] = [previous, object].map((cr) =>
        getPath(cr, 'status', 'machine', 'revision', 'spec'),
      );
      const isObserved = getPath(object, 'status', 'observedGeneration') === object.metadata.generation;
      if (isStatusWrite && (isObserved || oldRevision !== revision)) {
        checkSpecChange(facts, object);
        facts.reconciledSpec = object['spec'];
      }
      recordStatus(facts, object);
      facts.latest = object;
    },
    onRunEnd: () => {
      for (const facts of factsByUid.values()) {
        const runs = listRuns(facts.latest);
        checkDowntime(facts, runs);
        checkIncidents(facts);
        for (const run of runs) {
          checkFields(facts, run);
          checkClaims(facts, run);
          checkEdits(facts, run);
        }
      }
    },
  };
}
