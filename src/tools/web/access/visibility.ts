import type { KubeObject } from '../../../kube/object.ts';
import type { KindDefinition } from '../../../machines/engine/kind.ts';
import type { Subject } from '../../../machines/engine/status/problem.ts';
import type { OperatorView } from '../../../runtime/server/operator-view.ts';
import { withOwnerProblems } from '../../diagnosis/problems.ts';
import { summarizeCurrent, type ResourceSummary } from '../../diagnosis/summary.ts';
import type { Authorizer } from './access.ts';

/** Returns the referenced custom resource if it exists and the user may list it. */
export function findVisibleResource(
  view: OperatorView,
  authorizer: Authorizer,
  namespace = '',
  ref: Subject,
): { readonly kind: KindDefinition; readonly cr: KubeObject } | undefined {
  const kind = view.kinds.find(({ declaration }) => declaration.kind === ref.kind);
  if (kind === undefined || !authorizer.canView(ref.kind, namespace)) return undefined;
  const cr = view.find(kind, { namespace, name: ref.name });
  return cr === undefined ? undefined : { kind, cr };
}

/** Adds the problems that a visible owner has found in a resource, and omits those of its hidden components. */
export function selectVisibleProblems(
  view: OperatorView,
  authorizer: Authorizer,
  summary: ResourceSummary,
): ResourceSummary {
  const { namespace } = summary;
  const owner = summary.owner && findVisibleResource(view, authorizer, namespace, summary.owner);
  const problems = summary.problems.filter(({ resource }) => !resource || authorizer.canView(resource.kind, namespace));
  return withOwnerProblems({ ...summary, problems }, owner && summarizeCurrent(owner.kind, owner.cr, view));
}
