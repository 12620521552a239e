import { findDifferentPaths } from '../../kube/difference.ts';
import { asWorkload, type KubeObject } from '../../kube/object.ts';
import { Label } from '../../machines/engine/annotations.ts';
import { changedJobInputs, parseJobInputs, stripInvalidationMarker } from '../../machines/engine/checkpoint.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import type { FileTemplates } from '../../machines/engine/managed-resource.ts';
import { getOperatorOf, type OperatorDefinition } from '../../machines/engine/operator-definition.ts';
import { describeLoss, type Capability } from '../../machines/engine/status/capability.ts';
import {
  readStatusCheckpoint,
  type StoredResource,
  type TransitionRecord,
} from '../../machines/engine/status/stored-status.ts';
import { isJsonEqual, recordAt, recordsAt } from '../sandbox/json.ts';
import type { StoreEvent } from '../sandbox/store/store.ts';
import { CapabilityTracker, getAvailability } from './capabilities.ts';
import { compareFiles, isRendered, listSecretValues } from './differences.ts';
import { describeObject } from './manifests.ts';
import type { Finding, Plan } from './schema.ts';
import { FORCE_ROTATION_SUFFIX } from '../../machines/engine/password-rotation.ts';
import { listCorrectableFields } from '../../machines/engine/protected-field.ts';

type Effects = Omit<
  Plan,
  | 'namespace'
  | 'result'
  | 'estimatedSeconds'
  | 'changes'
  | 'holds'
  | 'approvals'
  | 'security'
  | 'assumptions'
  | 'warnings'
>;

/** The kinds that have their own list in a plan, or that Kubernetes derives from other objects. */
const unlistedKinds = ['Pod', 'ReplicaSet', 'EndpointSlice', 'Job', 'Deployment', 'StatefulSet', 'DaemonSet'];

/** Collects what happens in a simulation. It only observes, and knows nothing about the controller's decisions. */
export class Recorder {
  readonly #kinds: readonly KindDefinition[];
  readonly #operator: OperatorDefinition;
  /** The objects at the start, by `Kind/name`. */
  readonly #initial: ReadonlyMap<string, KubeObject>;
  readonly #templates = new Map<string, FileTemplates>();
  readonly #jobs = new Map<string, KubeObject>();
  readonly #workloads = new Map<string, { started: number; stopped: number }>();
  readonly #downtime = new Map<string, string>();
  readonly #paths: Plan['paths'] = [];
  readonly #capabilities = new CapabilityTracker();

  constructor(kinds: readonly KindDefinition[], objects: readonly KubeObject[]) {
    [this.#kinds, this.#operator, this.#initial] = [kinds, getOperatorOf(kinds), indexByName(objects)];
    for (const kind of kinds)
      for (const cr of objects) if (cr.kind === kind.type.kind) this.#capabilities.start(kind, cr);
  }

  readonly onTransition = (cr: KubeObject, { workflow, from, to }: TransitionRecord): void => {
    if (workflow === undefined) for (const state of [from, to]) this.#visit(cr, state);
  };

  readonly onRender = (object: KubeObject, files: FileTemplates): void =>
    void this.#templates.set(describeObject(object), files);

  onCapabilities(cr: KubeObject, capabilities: readonly Capability[]): void {
    this.#capabilities.recordMembers(cr, capabilities);
  }

  onEvent({ type, object, previous }: StoreEvent): void {
    const name = describeObject(object);
    const kind = this.#kinds.find((candidate) => candidate.type.kind === object.kind);
    if (kind !== undefined) this.#onResource(kind, object, type === 'DELETED');
    else if (object.kind === 'Job' && type === 'ADDED' && !this.#jobs.has(name)) this.#jobs.set(name, object);
    else if (asWorkload(object) && (type !== 'MODIFIED' || object['spec'] !== previous?.['spec'])) this.#countsOf(name);
    else if (object.kind === 'Pod' && type !== 'MODIFIED') {
      const workload = getWorkloadOfPod(object);
      const wasTerminating = type === 'DELETED' && this.#initial.get(name)?.metadata.deletionTimestamp !== undefined;
      if (workload && !wasTerminating) this.#countsOf(workload)[type === 'ADDED' ? 'started' : 'stopped']++;
    }
  }

  #onResource(kind: KindDefinition, cr: StoredResource, isDeleted: boolean): void {
    this.#capabilities.update(kind, cr, isDeleted);
    // The status omits the states that a workflow skips, such as the upgrade of a service that is not installed.
    for (const { name, state } of cr.status?.workflows ?? []) this.#visit(cr, state, name);
    const name = describeObject(cr);
    // If no kind declares an API, clients use every kind directly.
    const hasClients = kind.plan.api !== undefined || this.#kinds.every(({ plan }) => plan.api === undefined);
    if (!hasClients || kind.plan.operation || getAvailability(this.#initial.get(name))?.status !== 'True') return;
    const { status, message = '' } = getAvailability(cr) ?? {};
    if (isDeleted) this.#downtime.set(name, 'The service is deleted');
    else if (status === 'False' && !this.#downtime.has(name)) this.#downtime.set(name, message);
  }

  #visit(cr: KubeObject, state: string, workflow?: string): void {
    const resource = describeObject(cr);
    const path = this.#paths.find((each) => each.resource === resource && each.workflow === workflow);
    if (path === undefined) this.#paths.push({ resource, ...(workflow && { workflow }), states: [state] });
    else if (path.states.at(-1) !== state) path.states.push(state);
  }

  #countsOf(workload: string) {
    const counts = this.#workloads.get(workload) ?? { started: 0, stopped: 0 };
    this.#workloads.set(workload, counts);
    return counts;
  }

  /** Returns the effects, given the objects at the end of the simulation. */
  summarize(objects: readonly KubeObject[]): Effects {
    const final = indexByName(objects);
    const effects: Effects = {
      downtime: Array.from(this.#downtime, ([object, message]) => ({ resource: object, object, message })),
      capabilities: this.#capabilities.summarize(),
      traffic: [],
      irreversible: [],
      deletedData: [],
      paths: this.#paths,
      jobs: [],
      workloads: [],
      otherObjects: [],
      files: [],
    };
    effects.deletedData.push(...effects.capabilities.flatMap(describeDeletedCount));
    for (const name of this.#workloads.keys()) this.#addWorkload(effects, name, final.get(name));
    for (const job of this.#jobs.values()) this.#addJob(effects, job);
    for (const [name, object] of this.#initial) {
      const isRunning = object.kind === 'Job' && recordsAt(object, 'status', 'conditions').length === 0;
      if (isRunning && !this.#jobs.has(name) && this.#ownerOf(object)) this.#addImpact(effects, object);
    }
    const secretValues = listSecretValues(this.#operator, [...this.#initial.values(), ...objects]);
    for (const [name, object] of new Map([...this.#initial, ...final])) {
      const [before, after, owner] = [this.#initial.get(name), final.get(name), this.#ownerOf(object)];
      const isSame = before && after && ['spec', 'data'].every((field) => isJsonEqual(before[field], after[field]));
      if (isSame || owner === undefined || unlistedKinds.includes(object.kind)) continue;
      // The input of a check repeats the manifest.
      if (isCheck(object)) continue;
      if (before && after && isRendered(this.#operator, after)) this.#addFiles(effects, before, after, secretValues);
      else this.#addChange(effects, object, final);
    }
    return effects;
  }

  #addFiles(effects: Effects, before: KubeObject, after: KubeObject, secretValues: readonly string[]): void {
    const { names } = this.#ownerOf(after)!;
    const files = compareFiles(before, after, secretValues, this.#templates.get(names.object));
    effects.files.push(...files.map((file) => ({ ...names, ...file })));
    if (files.some(({ file }) => file in recordAt(before, 'data'))) this.#addImpact(effects, after);
  }

  #addJob(effects: Effects, job: KubeObject): void {
    const owner = this.#ownerOf(job);
    if (owner === undefined) return;
    const { names, kind, id } = owner;
    const resource = this.#initial.get(names.resource);
    const recorded = resource && readStatusCheckpoint(resource)?.jobs[id];
    const inputs = parseJobInputs(job.metadata.annotations?.[this.#operator.annotations.key]) ?? {};
    const changed = recorded && changedJobInputs(stripInvalidationMarker(recorded), inputs).join(', ');
    const undone = kind.plan.cleanUp?.find((cleanup) => cleanup.id === id)?.undoes;
    const message =
      undone !== undefined
        ? `Removes what the Job ${undone} created`
        : changed === undefined
          ? 'First run'
          : changed === ''
            ? 'The result of the last run is no longer valid'
            : `Changed inputs: ${changed}`;
    effects.jobs.push({ ...names, message, isCheck: isCheck(job) });
    if (undone !== undefined) effects.deletedData.push({ ...names, message });
    if (changed?.split(', ').includes('password') && !('previousPassword' in inputs)) addPasswordChange(effects, names);
    this.#addImpact(effects, job);
  }

  #addWorkload(effects: Effects, name: string, after: KubeObject | undefined): void {
    const before = this.#initial.get(name);
    const workload = after ?? before;
    const owner = workload && this.#ownerOf(workload);
    if (workload === undefined || owner === undefined) return;
    const { started, stopped } = this.#countsOf(name);
    const add = (action: Plan['workloads'][number]['action'], pods: number, message: string): void =>
      void effects.workloads.push({ ...owner.names, action, pods, message });
    if (before === undefined) return add('create', started - stopped, 'New workload');
    if (stopped > 0) this.#addImpact(effects, workload);
    if (after === undefined) return add('delete', stopped - started, 'No longer needed');
    const message = this.#describeWorkloadChange(before, after);
    // A replacement may have been created before the plan, in a rollout that is in progress.
    const removed = Number(recordAt(before, 'spec')['replicas']) - Number(recordAt(after, 'spec')['replicas']);
    const replaced = before.kind === 'Deployment' ? stopped - Math.max(0, removed) : Math.min(started, stopped);
    if (replaced > 0) add('restart', replaced, message);
    else
      add(
        recordAt(before, 'spec')['replicas'] === recordAt(after, 'spec')['replicas'] ? 'update' : 'scale',
        started + stopped,
        message,
      );
  }

  #describeWorkloadChange(before: KubeObject, after: KubeObject): string {
    const { config, certificates } = this.#operator.annotations;
    const [a, b] = [recordAt(before, 'spec'), recordAt(after, 'spec')];
    const causes = [...findDifferentPaths(a, b), ...findDifferentPaths(b, a)].map((path) => {
      if (path.endsWith(config)) return 'configuration';
      if (path.endsWith(certificates)) return 'certificates';
      if (path === 'replicas') return `replicas (${a['replicas']} → ${b['replicas']})`;
      return /^(?:template\.\w+\.(?:\w*ontainers\[[^\]]*]\.)?)?(\w+)/.exec(path)?.[1];
    });
    return causes.length === 0 ? 'The Pods are outdated or missing' : `Changed: ${[...new Set(causes)].join(', ')}`;
  }

  #addChange(effects: Effects, object: KubeObject, final: ReadonlyMap<string, KubeObject>): void {
    const { names } = this.#ownerOf(object)!;
    const [before, after] = [this.#initial.get(names.object), final.get(names.object)];
    if (this.#isCorrectedVolume(before, final)) {
      effects.otherObjects.push({ ...names, action: 'delete' });
      if (after !== undefined) effects.otherObjects.push({ ...names, action: 'create' });
    } else
      this.#addObject(effects, object, before === undefined ? 'create' : after === undefined ? 'delete' : 'update');
  }

  /** Returns true for a PVC that the operator deletes or replaces, because its component has never started. */
  #isCorrectedVolume(before: KubeObject | undefined, final: ReadonlyMap<string, KubeObject>): boolean {
    if (before?.kind !== 'PersistentVolumeClaim') return false;
    const { resource, object } = this.#ownerOf(before)!.names;
    const owner = this.#initial.get(resource);
    const isCorrectable = owner !== undefined && listCorrectableFields(owner).length > 0;
    return isCorrectable && final.has(resource) && final.get(object)?.metadata.uid !== before.metadata.uid;
  }

  #addObject(effects: Effects, object: KubeObject, action: Plan['otherObjects'][number]['action']): void {
    const { names, declaration } = this.#ownerOf(object)!;
    const finding = (message: string): Finding => ({ ...names, message });
    if (action === 'delete' && object.kind === 'PersistentVolumeClaim')
      effects.deletedData.push(finding('The volume is deleted'));
    else if (action === 'delete' && object.kind === 'Secret' && declaration?.retain === true)
      effects.deletedData.push(finding('The generated passwords or keys are deleted'));
    else if (action !== 'update' || !object.apiVersion.startsWith(this.#operator.group))
      effects.otherObjects.push({ ...names, action });
    if (action === 'update') this.#addRotation(effects, object);
  }

  #addRotation(effects: Effects, object: KubeObject): void {
    const { names, declaration } = this.#ownerOf(object)!;
    const finding = (message: string): Finding => ({ ...names, message });
    const restarts = declaration?.rotationRestarts !== undefined;
    const { password } = recordAt(this.#initial.get(names.object), 'data');
    if (restarts || (password !== undefined && password !== recordAt(object, 'data')['password']))
      effects.irreversible.push(finding('The old password is discarded'));
    const isForced =
      object.metadata.annotations?.[this.#operator.annotations.rotatedFor]?.endsWith(FORCE_ROTATION_SUFFIX);
    if (isForced === true || (restarts && declaration.previousPasswordKey === undefined))
      addPasswordChange(effects, names);
  }

  #addImpact(effects: Effects, object: KubeObject): void {
    const { names, kind, id, declaration } = this.#ownerOf(object)!;
    const impact = this.#operator.impacts?.[`${kind.type.kind}/${declaration?.id ?? id}`];
    if (impact) effects[impact.on === 'data' ? 'deletedData' : 'traffic'].push({ ...names, message: impact.message });
  }

  /** Returns the custom resource that manages an object, and the object's declaration. */
  #ownerOf(object: KubeObject) {
    const { labels = {} } = object.metadata;
    const kind = this.#kinds.find(({ type }) => type.kind.toLowerCase() === labels[Label.name]);
    if (kind === undefined) return undefined;
    const [name = '', id = ''] = [labels[Label.instance], labels[Label.component]];
    const declarations = kind.managedResources.filter(({ type }) => type.kind === object.kind);
    const declaration =
      declarations.find((each) => each.id === id) ??
      declarations.find((each) => each.instances && id.startsWith(each.id));
    return { kind, id, declaration, names: { resource: `${kind.type.kind}/${name}`, object: describeObject(object) } };
  }
}

/** Reports the loss of data that is only counted. Data with named members is listed through its objects. */
function describeDeletedCount({ resource, name, type, before, after, lost }: Plan['capabilities'][number]): Finding[] {
  const isDeleted = type === 'Data' && after < before && lost.length === 0;
  return isDeleted ? [{ resource, object: resource, message: describeLoss(name, before, after, lost) }] : [];
}

/** A new password invalidates the one in the running Pods, although they stay ready. */
function addPasswordChange({ downtime, workloads }: Effects, names: Omit<Finding, 'message'>): void {
  const isSameResource = ({ resource }: Finding): boolean => resource === names.resource;
  if (workloads.some(isSameResource) && !downtime.some(isSameResource))
    downtime.push({
      ...names,
      object: names.resource,
      message: 'Requests can fail until the Pods have restarted with the new password',
    });
}

const isCheck = ({ metadata }: KubeObject): boolean => metadata.name.endsWith('-check');

function indexByName(objects: readonly KubeObject[]): Map<string, KubeObject> {
  return new Map(objects.map((object) => [describeObject(object), object]));
}

/** Returns the workload of a Pod as `Kind/name`, or undefined if it has none. */
function getWorkloadOfPod({ metadata }: KubeObject): string | undefined {
  const { kind = 'Job', name = '' } = metadata.ownerReferences?.[0] ?? {};
  if (kind === 'Job') return undefined;
  return kind === 'ReplicaSet' ? `Deployment/${name.slice(0, name.lastIndexOf('-'))}` : `${kind}/${name}`;
}
