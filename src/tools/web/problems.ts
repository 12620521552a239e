/** The root causes that the pages and the HTTP API show to one user. */

import * as z from 'zod';
import { omitUndefined } from '../../kube/object.ts';
import { getOperatorOf } from '../../machines/engine/operator-definition.ts';
import { Problem } from '../../machines/engine/status/problem.ts';
import type { OperatorView } from '../../runtime/server/operator-view.ts';
import { buildSuggestedAction, SuggestedAction } from '../diagnosis/advice.ts';
import { findFailingContainer } from '../diagnosis/children.ts';
import { listCausesOf, listRootCauses, type RootCause, type TracedCause } from '../diagnosis/problems.ts';
import type { ResourceSummary } from '../diagnosis/summary.ts';
import type { Authorizer } from './access/access.ts';
import { findVisibleResource } from './access/visibility.ts';
import { listVisibleSummaries } from './context.ts';

const identity = z.object({ kind: z.string(), namespace: z.string(), name: z.string() });

export const RootCauseResponse = z.object({
  problem: Problem,
  resource: identity.describe('Custom resource that the problem concerns'),
  capabilities: z.array(z.string()).readonly().describe('What users cannot use because of the problem'),
  affected: z.array(identity).describe('Other custom resources that report the problem or one of its consequences'),
  advice: SuggestedAction.optional(),
});

export function toRootCauseResponse(
  view: OperatorView,
  authorizer: Authorizer,
  cause: RootCause,
): z.infer<typeof RootCauseResponse> {
  return {
    problem: cause.problem,
    resource: identity.parse(cause.resource),
    capabilities: cause.capabilities,
    affected: cause.affected.map((each) => identity.parse(each)),
    ...omitUndefined({ advice: suggestAction(view, authorizer, cause) }),
  };
}

/** Returns the root causes of all problems of one resource, the most urgent first. */
export function listVisibleCauses(view: OperatorView, authorizer: Authorizer, summary: ResourceSummary): TracedCause[] {
  if (summary.problems.length === 0) return [];
  const all = listVisibleSummaries({ view }, authorizer, { namespace: summary.namespace });
  return listCausesOf(summary, listRootCauses(all));
}

/** Returns the suggested action for a root cause. The commands for a Pod name its failing container. */
export function suggestAction(
  view: OperatorView,
  authorizer: Authorizer,
  { problem, reporter }: RootCause,
): SuggestedAction | undefined {
  const { subject, reason, since } = problem;
  const found = subject.kind === 'Pod' && findVisibleResource(view, authorizer, reporter.namespace, reporter);
  const objects = found ? view.managedResources(found.kind, found.cr) : [];
  const pod = objects.find(({ kind, metadata }) => kind === 'Pod' && metadata.name === subject.name);
  const target = { ...reporter, cause: { ...subject, reason, since, needs: 'Wait' as const } };
  return buildSuggestedAction(getOperatorOf(view.kinds), target, { container: pod && findFailingContainer(pod) });
}
