import type { KubeObject } from '../../../kube/object.ts';
import { isSameSubject, type Problem } from '../../../machines/engine/status/problem.ts';
import { findCausingRun } from '../../../machines/engine/status/causing-run.ts';
import type { Change } from '../../../machines/engine/status/run.ts';
import { nameOf, RunIndex } from './activity.ts';

/** An edit of a user. `resource` is the edited custom resource, as `Kind/name`. */
export type SuspectedChange = Change & { readonly resource: string };

/**
 * Returns the edit that can have caused a problem of `cr`, or undefined if none can have. That edit was rolling out to
 * the resource that has the problem when the problem began. If an owner has passed the edit on, returns the original.
 *
 * @param resources The custom resources that the user may read. They can be in any namespace.
 */
export function findSuspectedChange(
  cr: KubeObject,
  problem: Problem,
  resources: readonly KubeObject[],
): SuspectedChange | undefined {
  if (problem.cause !== undefined || problem.subject.kind === 'Node') return undefined;
  const others = resources.filter(({ metadata }) => metadata.namespace === cr.metadata.namespace);
  const find = (subject: Problem['subject']) =>
    others.find(({ kind, metadata: { name } }) => isSameSubject({ kind, name }, subject));
  const target = find(problem.subject) ?? (problem.resource ? find(problem.resource) : cr);
  const owners = others.filter(({ metadata }) =>
    target?.metadata.ownerReferences?.some(({ uid }) => uid === metadata.uid),
  );
  const index = new RunIndex(target ? [target, ...owners] : []);
  const own = target && findCausingRun(index.listRuns(target), problem);
  const last =
    own?.changes.findLast(({ time }) => Date.parse(time) < Date.parse(problem.since) + 1000) ?? own?.changes[0];
  if (own === undefined || last === undefined) return undefined;
  const { run, edit } = index.findRootEdit(own, last);
  // While the owner is first deployed, it completes the specs of its children without an edit of a user.
  return edit === last && index.find(own, edit.origin)?.id === 1 ? undefined : { ...edit, resource: nameOf(run) };
}
