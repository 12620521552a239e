import { Builtin } from '../../../kube/object.ts';
import { Annotation } from '../../engine/annotations.ts';
import type { Child, Finding } from '../../engine/child.ts';
import type { Key } from '../../engine/ledger.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import { peerTrouble } from '../../engine/status/peers.ts';
import { generated, password, secretDigest } from '../data/secret.ts';
import { optional } from '../optional.ts';
import { isBlocked, job, type Blocked } from '../pods/job.ts';
import type { Program } from '../pods/pod-spec.ts';
import { isNodeUnreachable } from '../pods/daemon-set.ts';
import { isLeaving, podsOf } from '../pods/pods.ts';
import { mayBeGranted, observeRemovedSecret, removalKey } from './credential-removal.ts';

/**
 * What a service logs in with at another, and of which two are good while one takes the place of the other (ADR 25):
 *
 *     Secret ──► Job -grant ──► Pods, one after the other ──► Job -revoke
 *     another    both are good                                takes away all but this one
 */
export interface Credential<Spec> {
  /** Of the Secret, and what to write in `openstack.k8s.io/rotate`. */
  readonly id: string;
  /** Keys of the Secret, each a password. */
  readonly keys: readonly string[];
  readonly isWanted: (spec: Spec) => boolean;
  /** The dependency that stores the credential. */
  readonly issuer: 'identity' | 'messaging';
  /** Why none can be had, however long it waits. */
  readonly unless?: (scope: Scope<Spec>) => Blocked['blocked'] | undefined;
  /** Who takes it, and by which data: with other data he knows it no more. */
  readonly at: (scope: Scope<Spec>) => Key | Blocked;
  /** `revoke` deletes all credentials of the service except the current one. `remove` deletes all of them. */
  readonly program: (scope: Scope<Spec>, verb: Verb | 'remove') => Omit<Program, 'name'>;
}

type Verb = 'grant' | 'revoke';

/** `20261225T034500Z`, when the present one was made: a part of its name, and no secret. Empty while there is none. */
export function stampOf<Spec>(scope: Scope<Spec>, id: string): string {
  const { metadata } =
    scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name: childName(scope, id) }) ?? {};
  const time = metadata?.annotations?.[Annotation.rotatedAt] ?? metadata?.creationTimestamp ?? '';
  return time.replaceAll(/\.\d+|[^\dTZ]/g, '').slice(0, 16);
}

/** Its Secret. Another is made only while it can be granted at once: from then on a Pod that starts reads that one. */
export function secretFor<Spec>({ id, keys, isWanted, unless }: Credential<Spec>): Child<Spec> {
  const made = Object.fromEntries(keys.map((key) => [key, password(32)]));
  const child = generated<Spec>({ id, keys: made, unless: (spec) => !isWanted(spec), rotate: { as: id } });
  const look = (scope: Scope<Spec>): Finding => {
    const found = child.look(scope);
    if (!isWanted(scope.cr.spec)) return { ...found, ...observeRemovedSecret(scope, id) };
    const { due, ...rest } = found;
    if (due?.verb !== 'generate' && due?.verb !== 'rotate') return found;
    const peers = ['database', 'cache', 'identity', 'messaging'].filter(scope.uses).map(scope.peer);
    const against = unless?.(scope) ?? peers.map(peerTrouble).find((trouble) => trouble !== undefined);
    if (against === undefined) return found;
    const { reason, message, by = rest.by } = against;
    return { ...rest, is: 'blocked', reason, message, by };
  };
  return { ...child, look };
}

/** The Jobs that make them good, and these children, whose Pods are not started or replaced before. */
export function granted<Spec>(all: readonly Credential<Spec>[], children: readonly Child<Spec>[]): Child<Spec>[] {
  const grants = all.map((credential) => jobFor(credential, 'grant'));
  const open = (scope: Scope<Spec>) => grants.map((grant) => grant.look(scope)).find(({ settled }) => !settled)?.by;
  return [...grants, ...children.map((child) => (isWorkload(child) ? heldFor(open, child) : child))];
}

/** The Jobs that take the former ones away, once no Pod of these children has them any more. */
export function revoked<Spec>(all: readonly Credential<Spec>[], children: readonly Child<Spec>[]): Child<Spec>[] {
  const workloads = children.filter(isWorkload);
  return all.map((credential) => {
    const before = [jobFor(credential, 'grant'), ...workloads];
    const open = (scope: Scope<Spec>): Finding['by'] | undefined => {
      const late = before.map((each) => each.look(scope)).find(({ is, due }) => is !== 'ready' || due !== undefined);
      // A rollout is complete while Pods of before still answer what they were asked.
      // A Pod on a lost node never finishes terminating. Its replacement reads the new credential.
      const pods = workloads.flatMap(({ id }) => podsOf(scope, id));
      const leaving = pods.find((pod) => isLeaving(pod) && !isNodeUnreachable(scope, pod));
      return late?.by ?? (leaving && { kind: 'Pod', name: leaving.metadata.name });
    };
    return heldFor(open, jobFor(credential, 'revoke'));
  });
}

/** Both, where all that logs in is of one step. */
export function loggedIn<Spec>(all: readonly Credential<Spec>[], children: readonly Child<Spec>[]): Child<Spec>[] {
  return [...granted(all, children), ...revoked(all, children)];
}

function jobFor<Spec>({ id, keys, isWanted, issuer, unless, at, program }: Credential<Spec>, verb: Verb): Child<Spec> {
  const child = job<Spec>({
    id: `${id}-${verb}`,
    // One that revokes would take away the next, too.
    alone: id,
    key: (scope) => {
      const isRemoval = !isWanted(scope.cr.spec);
      const blocked = isRemoval ? undefined : unless?.(scope);
      const where = blocked === undefined ? at(scope) : { blocked };
      if (isBlocked(where)) return where;
      if (isRemoval) return removalKey(scope);
      const secret = childName(scope, id);
      const digests = keys.map((key) => [key, secretDigest(scope, { secret, key }) ?? ''] as const);
      return { ...where, made: stampOf(scope, id), ...Object.fromEntries(digests) };
    },
    program: (scope) => ({ name: verb, ...program(scope, isWanted(scope.cr.spec) ? verb : 'remove') }),
  });
  const isRemoving = (scope: Scope<Spec>): boolean =>
    verb === 'revoke' && scope.uses(issuer) && mayBeGranted(scope, id);
  return optional(child, (scope) =>
    isWanted(scope.cr.spec) || isRemoving(scope)
      ? undefined
      : {
          reason: 'NotNeeded',
          message: `The credential '${id}' is not needed, because the current spec does not use it`,
        },
  );
}

/** It is neither made nor changed while there is something to wait for. */
function heldFor<Spec>(open: (scope: Scope<Spec>) => Finding['by'] | undefined, child: Child<Spec>): Child<Spec> {
  return {
    ...child,
    look: (scope) => {
      const found = child.look(scope);
      const { due, ...rest } = found;
      const other = due?.verb === 'create' || due?.verb === 'apply' ? open(scope) : undefined;
      if (other === undefined) return found;
      const message = `${child.type.kind}/${child.nameIn(scope)} is waiting for ${other.kind}/${other.name}`;
      return { ...rest, is: 'absent', reason: 'Waiting', message };
    },
  };
}

function isWorkload<Spec>({ type }: Child<Spec>): boolean {
  return type === Builtin.Deployment || type === Builtin.StatefulSet || type === Builtin.DaemonSet;
}
