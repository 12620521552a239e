import type { V1PodSpec } from '@kubernetes/client-node';
import { isSameImage } from '../../../kube/difference.ts';
import { Builtin, type KubeObject, type ResourceType } from '../../../kube/object.ts';
import { Annotation, Label, MANAGED_BY } from '../../engine/annotations.ts';
import type { Child, Finding } from '../../engine/child.ts';
import { isSameTerm } from '../../engine/ledger.ts';
import { objectFor, selectorFor } from '../../engine/ownership.ts';
import type { Scope } from '../../engine/scope.ts';
import { applied, isLastApplied, type Judgement, type Unknown } from '../applied.ts';
import { certificateAnnotation } from '../tls/pod-certificates.ts';
import { drained } from './drained.ts';
import { apart } from './pod-spec.ts';
import { askedAgain, missingPods, notLetIn } from './missing-pods.ts';
import { isAnyLost, lasting, lingering, notReady, podsOf, settlingIn, timesOf, troubleIn } from './pods.ts';
import { type Counts, deploymentState, imageOf, patienceMs, type Rollout, wantedReplicas } from './rollout.ts';

export interface WorkloadPart<Spec> {
  readonly id: string;
  readonly suffix?: string;
  /** Why its Pods cannot be described now. */
  readonly unless?: (scope: Scope<Spec>) => Unknown | undefined;
  readonly image: (scope: Scope<Spec>) => string;
  readonly pod: (scope: Scope<Spec>) => V1PodSpec;
  /** The digest of the configuration that the Pods read at startup. A new digest restarts them. */
  readonly config?: (scope: Scope<Spec>) => string | undefined;
  /** What the resource is there for goes on without it. */
  readonly isAside?: true;
}

export interface Replicated<Spec> extends WorkloadPart<Spec> {
  readonly replicas: (spec: Spec) => number;
}

/** A Deployment. It is settled for an image once it was complete with it; a Pod restart does not take that away. */
export function deployment<Spec>(
  part: Replicated<Spec> & {
    readonly strategy?: 'Recreate';
    /** Whether a terminating Pod waits for its open connections. Do not set it for servers with pooled connections. */
    readonly drainsConnections?: true;
  },
): Child<Spec> {
  const spread = (scope: Scope<Spec>): V1PodSpec => ({
    // Two on one node would be lost with it.
    ...apart(scope, part.id, 'Preferred'),
    ...part.pod(scope),
  });
  const pod =
    part.strategy === 'Recreate'
      ? spread
      : (scope: Scope<Spec>) => drained(spread(scope), part.drainsConnections ?? false);
  return workload({ ...part, pod }, Builtin.Deployment, deploymentState, (scope) => ({
    replicas: part.replicas(scope.cr.spec),
    ...strategyOf(part.strategy, part.replicas(scope.cr.spec)),
  }));
}

/**
 * A rollout takes no Pod away before the one in its place answers. Of up to three that is so by default, which is a quarter
 * of them, rounded down.
 */
function strategyOf(type: 'Recreate' | undefined, replicas: number): object {
  if (type !== undefined) return { strategy: { type } };
  return replicas < 4 ? {} : { strategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 0 } } };
}

type RolloutOf<Spec> = (live: KubeObject, pods: readonly KubeObject[], scope: Scope<Spec>) => Rollout;

/** A workload of this type; `spec`: what is its own in it, beside selector and template. */
export function workload<Spec>(
  part: WorkloadPart<Spec>,
  type: ResourceType,
  rolloutOf: RolloutOf<Spec>,
  spec: (scope: Scope<Spec>) => object,
): Child<Spec> {
  const child = applied<Spec>({
    id: part.id,
    ...(part.suffix === undefined ? {} : { suffix: part.suffix }),
    type,
    want: (scope, self) => part.unless?.(scope) ?? { object: wanted(scope, self, part, spec(scope)) },
    judge: (scope, live, want) => judge(scope, part, type, live, rolloutOf, isLastApplied(live, want)),
  });
  if (part.isAside === true || type === Builtin.DaemonSet) return child;
  return {
    ...child,
    look: (scope) => {
      const live = scope.lookup.get(type, { namespace: scope.namespace, name: child.nameIn(scope) });
      const found = child.look(scope);
      const { until = Infinity, ...serving } = servingOf(live, podsOf(scope, part.id), scope.now);
      const wakeAt = Math.min(found.wakeAt ?? Infinity, until);
      return { ...found, ...serving, ...(wakeAt === Infinity ? {} : { wakeAt }) };
    },
  };
}

/**
 * Whether any Pod answers, of whatever revision. Since when can be said where there is to be one alone; `until`: when to ask
 * again, though nothing changes.
 */
function servingOf(
  live: KubeObject | undefined,
  pods: readonly KubeObject[],
  now: number,
): Pick<Finding, 'serves' | 'since' | 'brokeOffAt'> & { readonly until?: number } {
  if (live === undefined) return { serves: false };
  const { readyReplicas = 0, conditions } = (live['status'] ?? {}) as Counts;
  const settling = readyReplicas === 1 ? settlingIn(pods, now) : undefined;
  const serves = readyReplicas > 0 && settling === undefined;
  const until = settling?.until === undefined ? {} : { until: settling.until };
  const [pod] = pods;
  if (wantedReplicas(live) !== 1 || pod === undefined || pods.length > 1) return { serves, ...until };
  const times = timesOf(pod, serves);
  // Another Pod may have taken its place while it answered.
  const available = conditions?.find(({ type }) => type === 'Available');
  const since = (available?.status === 'True') === serves ? Date.parse(available?.lastTransitionTime ?? '') : NaN;
  return { serves, ...until, ...times, ...(Number.isNaN(since) ? {} : { since }) };
}

function wanted<Spec>(scope: Scope<Spec>, self: Child<Spec>, part: WorkloadPart<Spec>, spec: object): KubeObject {
  const live = scope.lookup.get(self.type, { namespace: scope.namespace, name: self.nameIn(scope) });
  const labels = { ...selectorFor(scope, part.id), [Label.managedBy]: MANAGED_BY };
  const { ofPods, standsFor } = configOf(scope, part, live);
  const pod = part.pod(scope);
  const annotations = { ...noting(ofPods).annotations, ...certificateAnnotation(scope, pod, live) };
  const template = {
    metadata: { labels, ...(Object.keys(annotations).length === 0 ? {} : { annotations }) },
    spec: pod,
  };
  return {
    ...objectFor(scope, self, part.id, noting(standsFor).annotations),
    spec: { ...spec, selector: { matchLabels: selectorFor(scope, part.id) }, template },
  };
}

function noting(config: string | undefined): { readonly annotations?: Readonly<Record<string, string>> } {
  return config === undefined ? {} : { annotations: { [Annotation.config]: config } };
}

/** Digests of a configuration: the one that Pods bear, and, where that says nothing any more, what it is known to stand for. */
interface Config {
  readonly ofPods?: string | undefined;
  readonly standsFor?: string;
}

/**
 * Digests made with different digest keys cannot be compared. After a key change the Pods keep their digest, so they do not
 * restart. The workload records the equivalent new digest, so that the next configuration change is detected.
 */
function configOf<Spec>(scope: Scope<Spec>, part: WorkloadPart<Spec>, live: KubeObject | undefined): Config {
  const now = part.config?.(scope);
  const spec = live?.['spec'] as { template?: { metadata?: { annotations?: Record<string, string> } } } | undefined;
  const found = spec?.template?.metadata?.annotations?.[Annotation.config];
  if (now === undefined || found === undefined || found === now) return { ofPods: now };
  if (!isSameTerm(found, now)) return { ofPods: now };
  const noted = live?.metadata.annotations?.[Annotation.config] ?? now;
  return isSameTerm(noted, now) ? { ofPods: found, standsFor: now } : { ofPods: now };
}

function judge<Spec>(
  scope: Scope<Spec>,
  part: WorkloadPart<Spec>,
  type: ResourceType,
  live: KubeObject,
  rolloutOf: RolloutOf<Spec>,
  isAsWanted: boolean,
): Judgement {
  const image = part.image(scope);
  const at = `${live.kind}/${live.metadata.name}`;
  const runs = isSameImage(image, imageOf(live));
  const known = scope.record.completed[part.id];
  const allPods = podsOf(scope, part.id);
  const rollout = rolloutOf(live, allPods, scope);
  const pods = rollout.pods ?? allPods;
  const wasReady = known === image && runs && !rollout.rolling;
  const settling = wasReady ? settlingIn(pods, scope.now) : undefined;
  if (settling !== undefined) {
    const { reason, message, by, until } = settling;
    return {
      is: 'progressing',
      settled: true,
      reason,
      message: `${at}: ${message}`,
      by,
      ...lasting(settling, scope.now),
      ...(until === undefined ? {} : { wakeAt: until }),
    };
  }
  if (rollout.complete && runs) {
    return {
      is: 'ready',
      settled: true,
      reason: 'Available',
      message: `${at}: ${rollout.message}`,
      learned: { completed: { [part.id]: image } },
    };
  }
  // What was given another image since is complete with that one no more, also when it is changed back.
  const isOther = known !== undefined && !isSameImage(known, imageOf(live)) && !isAsWanted;
  const settled = known === image && !isOther;
  const isLost = settled && !rollout.rolling && isAnyLost(pods, wantedReplicas(live));
  const more = {
    ...(isOther ? { learned: { completed: { [part.id]: undefined } } } : {}),
    ...(rollout.rolling ? { rolling: true } : {}),
    ...(isLost ? { lost: true } : {}),
  };
  const late = lingering(pods, scope.now);
  if (typeof late === 'object') {
    const { reason, message, by } = late;
    return {
      is: 'progressing',
      settled,
      stalled: true,
      reason,
      message: `${at}: ${rollout.message}; ${message}`,
      by,
      ...more,
    };
  }
  const later = late === undefined ? {} : { wakeAt: late };
  const trouble = troubleIn(pods);
  if (trouble !== undefined) {
    const { reason, message, by } = trouble;
    return {
      is: 'progressing',
      settled,
      reason,
      message: `${at}: ${rollout.message}; ${message}`,
      by,
      ...more,
      ...later,
      ...lasting(trouble, scope.now, late),
    };
  }
  if (rollout.failed !== undefined) {
    const { reason, message, refusedAt = Infinity } = rollout.failed;
    const isRefused = refusedAt + patienceMs <= scope.now;
    const wakeAt = isRefused || refusedAt === Infinity ? {} : { wakeAt: refusedAt + patienceMs };
    return {
      is: 'progressing',
      settled,
      reason,
      message: `${at}: ${rollout.message}; ${message}`,
      ...(isRefused ? { stalled: true, ...askedAgain(type, live, scope.now) } : {}),
      ...more,
      ...later,
      ...wakeAt,
    };
  }
  const reason = settled && !rollout.rolling ? 'Degraded' : 'RollingOut';
  const missing = missingPods(scope, type, live, pods);
  if (missing !== undefined) {
    const { refusal, ...unexplained } = missing;
    return {
      is: 'progressing',
      settled,
      message: `${at}: ${rollout.message}${refusal === undefined ? '' : `; cannot create a Pod: ${refusal}`}`,
      ...(refusal === undefined ? { reason } : notLetIn),
      ...unexplained,
      ...more,
      ...later,
    };
  }
  // As it comes up that is no news; afterwards it is what somebody looks for.
  const silent = settled ? notReady(pods) : undefined;
  const cause = silent?.uid === undefined ? undefined : scope.lookup.refusal(silent.uid);
  return {
    is: 'progressing',
    settled,
    reason,
    message: `${at}: ${rollout.message}${silent === undefined ? '' : `; ${silent.message}`}${cause === undefined ? '' : `: ${cause}`}`,
    ...(silent === undefined ? {} : { by: silent.by }),
    ...(silent?.uid === undefined ? {} : { unexplained: { uid: silent.uid, namespace: scope.namespace } }),
    ...more,
    ...later,
  };
}
