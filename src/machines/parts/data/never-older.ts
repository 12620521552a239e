import type { KubeObject } from '../../../kube/object.ts';
import type { Child, Finding } from '../../engine/child.ts';
import type { Scope } from '../../engine/scope.ts';
import { withAnswers, withAnswersAhead } from '../checkpoint-answers.ts';
import { isByHand, isIdle, liveReplicas } from '../pods/members.ts';
import { hasStarted, isLeaving, podsOf } from '../pods/pods.ts';
import { imageOf } from '../pods/rollout.ts';
import { versionInTag } from './releases.ts';
import { claimsOf } from './volume.ts';

interface Server<Spec> {
  readonly image: (scope: Scope<Spec>) => string;
}

/**
 * Prevents a downgrade of a StatefulSet whose server cannot read the data of a newer version, such as MariaDB or RabbitMQ.
 *
 * A version is recorded before the StatefulSet receives it. From then on, an older image is rejected and the StatefulSet
 * stays unchanged, unless its Pods prove that the version never started, as with an image that cannot be pulled.
 * Versions come from image tags. An image without a version in its tag is accepted.
 */
export function neverOlder<Spec>(child: Child<Spec>, server: Server<Spec>): Child<Spec> {
  return { ...child, look: (scope) => look(scope, child, server.image(scope)) };
}

function look<Spec>(scope: Scope<Spec>, child: Child<Spec>, image: string): Finding {
  const found = child.look(scope);
  const name = child.nameIn(scope);
  const claims = claimsOf(scope, name).flatMap((claim) => claim?.metadata ?? []);
  if (claims.length === 0) return found;
  const live = scope.lookup.get(child.type, { namespace: scope.namespace, name });
  const pods = podsOf(scope, child.id);

  // `started`: versions that a Pod was seen to run. `applied`: versions that a Pod can have run unobserved.
  const keys = { started: `${child.id}-started`, applied: `${child.id}-applied`, claims: `${child.id}-claims` };
  const read = (key: string): string[] => scope.record.jobOutputs[key]?.match(/\S+/g) ?? [];
  const isSameData = claims.some(({ uid = '' }) => read(keys.claims).includes(uid));
  const recorded = (key: string): string[] => (isSameData ? read(key) : []);
  const running = pods.filter((pod) => hasStarted([pod])).flatMap((pod) => versionsIn(podImage(pod, live)));
  const started = newest([...recorded(keys.started), ...running]);
  // The template of a stopped StatefulSet has not run, but without a checkpoint it is the only evidence.
  const template = live !== undefined && (liveReplicas({ live }) > 0 || !isSameData) ? versionsIn(imageOf(live)) : [];
  const applied = areAllStartsObserved(live, pods) ? [] : [...recorded(keys.applied), ...template];
  const known = withAnswers(found, {
    [keys.claims]: claims.map(({ uid }) => uid).join(' '),
    [keys.started]: started.join(' '),
    ...(isSameData ? {} : { [keys.applied]: template.join(' ') }),
  });

  const version = versionInTag(image);
  const required = newest([...started, ...applied]).find((other) => version !== undefined && isOlder(version, other));
  if (required === undefined) {
    const next = startsPods(found) ? versionsIn(image) : [];
    return withAnswersAhead(known, { [keys.applied]: newest([...applied, ...next]).join(' ') });
  }
  const message =
    `${child.type.kind}/${name} cannot be ${live === undefined ? 'created' : 'updated'}: image ${image} has version ${version}, but ` +
    `version ${required} may have written to PersistentVolumeClaim/${claims[0]?.name}, and older versions cannot read ` +
    `that data. Set spec.image to version ${required} or later, or restore a backup into a new ${scope.kind} resource`;
  const { due: _, ...rest } = known;
  return { ...rest, is: 'blocked', settled: live !== undefined, stalled: true, reason: 'IncompatibleRelease', message };
}

/** Returns true if every Pod exists and has either started or cannot start, and Kubernetes is not about to replace one. */
function areAllStartsObserved(live: KubeObject | undefined, pods: readonly KubeObject[]): boolean {
  if (live === undefined || pods.length === 0 || pods.length < liveReplicas({ live })) return false;
  const stays = (pod: KubeObject): boolean =>
    !isLeaving(pod) && (isByHand(live) || podImage(pod, live) === imageOf(live));
  return pods.every((pod) => isIdle(pod) || (hasStarted([pod]) && stays(pod)));
}

function startsPods({ due }: Finding): boolean {
  return due !== undefined && 'object' in due && liveReplicas({ live: due.object }) > 0;
}

/** Returns the image of the server's container. The Pod can also have injected containers. */
function podImage(pod: KubeObject, live: KubeObject | undefined): string | undefined {
  const { template } = (live?.['spec'] ?? {}) as { template?: { spec: { containers: { name: string }[] } } };
  const { containerStatuses = [] } = (pod['status'] ?? {}) as {
    containerStatuses?: { name: string; image?: string }[];
  };
  return containerStatuses.find(({ name }) => name === template?.spec.containers[0]?.name)?.image;
}

function versionsIn(image = ''): string[] {
  const version = versionInTag(image);
  return version === undefined ? [] : [version];
}

/** Returns the newest server version and the newest OpenStack release among `versions`. */
function newest(versions: readonly string[]): string[] {
  return [...new Set(versions)].filter((version) => !versions.some((other) => isOlder(version, other))).toSorted();
}

/** An OpenStack release, such as 2025.1, and a server version, such as 11.4, are not comparable. */
export function isOlder(version: string, than: string): boolean {
  const [[major = 0, minor = 0], [otherMajor = 0, otherMinor = 0]] = [version, than].map((text) =>
    text.split('.').map(Number),
  ) as [number[], number[]];
  if (major > 2000 !== otherMajor > 2000) return false;
  return major < otherMajor || (major === otherMajor && minor < otherMinor);
}
