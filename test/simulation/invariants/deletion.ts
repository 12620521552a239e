import { isApiError } from '../../../src/kube/errors.ts';
import { Builtin, type KubeObject, type ResourceType } from '../../../src/kube/object.ts';
import { Label } from '../../../src/machines/engine/annotations.ts';
import type { KindDefinition } from '../../../src/machines/engine/kind.ts';
import {
  getPath,
  componentSpecFor,
  findStoredObject,
  isNamespaceTerminating,
  listControlledResources,
  findControllingResource,
  formatKindAndName,
  DeletionPropagationTracker,
  parseOwnerAnnotation,
  listCustomResources,
  findSucceededJob,
  dependencyNamesOf,
  type InvariantChecker,
  type InvariantContext,
} from '../invariant-context.ts';
import { FINALIZER } from '../../../src/machines/openstack/operator.ts';

const workloadTypes: readonly ResourceType[] = [
  Builtin.Deployment,
  Builtin.StatefulSet,
  Builtin.DaemonSet,
  Builtin.Job,
];
const dataTypes: readonly ResourceType[] = [Builtin.Secret, Builtin.PersistentVolumeClaim];

/**
 * The state that services create outside Kubernetes. Each entry is [kind that stores the state, Job that creates it,
 * Job that removes it, description].
 */
const externalResources = [
  ['MariaDB', 'db-create', 'db-drop', 'its database'],
  ['Keystone', 'endpoint-create', 'endpoint-remove', 'its catalog entry'],
] as const;

/**
 * Checks invariant I7: the operator removes its finalizer only after all clean-up, and never adds it again. Also checks
 * that the operator sends no invalid requests.
 */
export function createDeletionChecker(ctx: InvariantContext): InvariantChecker {
  /** The succeeded Jobs, as `ownerUid/jobId`. */
  const succeededJobs = new Set<string>();
  const orphaned = new DeletionPropagationTracker('orphan');
  const foreground = new DeletionPropagationTracker('foregroundDeletion');

  function checkFinalizerRemoval(kind: KindDefinition, cr: KubeObject): void {
    const { namespace = '', name, deletionTimestamp } = cr.metadata;
    const report = (problem: string): void =>
      ctx.reportViolation('I7', `${formatKindAndName(cr)} lost its finalizer while ${problem}`);
    if (deletionTimestamp === undefined) return report('it was not being deleted');
    // Skips the remaining checks after an orphan deletion. It keeps all of the resource's objects, so dependent
    // resources can continue to use them.
    if (orphaned.has(namespace, cr.kind, name)) return;
    // Skips the remaining checks if a control plane still specifies the deleted resource. The control plane recreates
    // the resource, so its dependents and its data may remain.
    const parent = findControllingResource(ctx, cr)?.cr;
    const isDesired = parent !== undefined && componentSpecFor(parent, cr.kind) !== undefined;
    if (isDesired && parent.metadata.deletionTimestamp === undefined) return;
    for (const dependentKind of ctx.kinds) {
      for (const other of listCustomResources(ctx, dependentKind.declaration.kind, namespace))
        if (dependencyNamesOf(ctx, other, kind.declaration.kind).includes(name))
          report(`${formatKindAndName(other)} refers to it`);
    }
    for (const component of listControlledResources(ctx, cr))
      report(`${formatKindAndName(component)}, which it controls, still existed`);
    if (getPath(cr, 'spec', 'deletionPolicy') !== 'Delete') return;
    const cleanUp = (kind.plan.cleanUp ?? []).map(({ id }) => id);
    for (const type of workloadTypes) {
      for (const { metadata, ...rest } of ctx.api.list(type, { namespace }).items) {
        const belongsToResource =
          metadata.labels?.[Label.instance] === name && metadata.labels[Label.name] === cr.kind.toLowerCase();
        if (
          belongsToResource &&
          rest['kind'] !== undefined &&
          !cleanUp.includes(metadata.labels?.[Label.component] ?? '')
        )
          report(`${type.kind}/${metadata.name} still existed`);
      }
    }
    for (const type of dataTypes) {
      for (const object of ctx.api.list(type, { namespace }).items) {
        const owner = parseOwnerAnnotation(object);
        const isData = (object.metadata.ownerReferences ?? []).length === 0;
        if (isData && owner?.kind === cr.kind && owner.name === name)
          report(`${formatKindAndName(object)} still existed`);
      }
    }
    // Skips the clean-up check for databases and catalog entries. Clean-up Jobs cannot run in a terminating namespace
    // or during a foreground deletion.
    if (isNamespaceTerminating(ctx, namespace) || foreground.has(namespace, cr.kind, name)) return;
    for (const [providerKind, createJob, removeJob, description] of externalResources) {
      const [providerName] = dependencyNamesOf(ctx, cr, providerKind);
      const providerExists = listCustomResources(ctx, providerKind, namespace).some(
        (other) => other.metadata.name === providerName,
      );
      const hasSucceeded = (job: string): boolean => succeededJobs.has(`${cr.metadata.uid}/${job}`);
      if (providerExists && hasSucceeded(createJob) && !hasSucceeded(removeJob)) report(`${description} still existed`);
    }
  }

  return {
    onRequestProcessed: ({ verb, type, name, namespace, body }, _, error) => {
      const summary = `${verb} ${type.kind}/${name}`;
      if (!isApiError(error)) return;
      if (error.reason === 'Invalid') {
        // Ignores a failed UID precondition. It only means that the object was replaced, which is expected.
        if (error.causes.some((cause) => cause.field === 'metadata.uid')) return;
        const invariant = JSON.stringify(body ?? '').includes(FINALIZER) ? 'I7' : 'valid requests';
        ctx.reportViolation(invariant, `${summary} was rejected: ${error.message}`);
      }
      if (['BadRequest', 'Unsupported', 'Unauthorized'].includes(error.reason))
        ctx.reportViolation('valid requests', `${summary} was rejected: ${error.message}`);
      if (error.reason === 'Forbidden' && !isNamespaceTerminating(ctx, namespace))
        ctx.reportViolation('valid requests', `${summary} was forbidden: ${error.message}`);
    },
    onObjectChanged: (event, request) => {
      const { type, object, previous } = event;
      const job = findSucceededJob(ctx, object);
      if (job !== undefined)
        succeededJobs.add(`${job.metadata.ownerReferences?.[0]?.uid}/${job.metadata.labels?.[Label.component]}`);
      const kind = ctx.kinds.find((candidate) => candidate.declaration.kind === object.kind);
      if (kind === undefined) return;
      orphaned.observe(event);
      foreground.observe(event);
      if (request === undefined || previous === undefined) return;
      const hadFinalizer = previous.metadata.finalizers?.includes(FINALIZER) === true;
      const hasFinalizer = type !== 'DELETED' && object.metadata.finalizers?.includes(FINALIZER) === true;
      if (hadFinalizer && !hasFinalizer) checkFinalizerRemoval(kind, previous);
    },
    onRunEnd: () => {
      for (const kind of ctx.kinds) {
        for (const cr of ctx.api.list(kind.type).items) {
          if (cr.metadata.deletionTimestamp !== undefined)
            ctx.reportViolation('L3', `${formatKindAndName(cr)} is stuck in deletion`);
          else if (
            findStoredObject(
              ctx,
              kind.type,
              cr.metadata.namespace ?? '',
              cr.metadata.name,
            )?.metadata.finalizers?.includes(FINALIZER) !== true
          )
            ctx.reportViolation('I7', `${formatKindAndName(cr)} has no finalizer at the end`);
        }
      }
    },
  };
}
