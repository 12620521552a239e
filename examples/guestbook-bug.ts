/** A Guestbook with a bug, and the invariant that detects it. To watch the model test find it, run `npm run find-bug`. */
import { Builtin, defineKind } from 'openstack-operator';
import type { Invariant } from 'openstack-operator/testing';
import { guestbook } from './guestbook.ts';

export const runsOneVersion: Invariant = (cluster) => {
  const running = cluster.list(Builtin.Pod, {}).filter(({ status }) => status?.phase === 'Running');
  return new Set(running.map(({ spec }) => spec?.containers[0]?.image)).size <= 1;
};

/** The bug: the upgrade does not wait for the old server to stop. */
export const faultyGuestbook = defineKind(guestbook.declaration, {
  ...guestbook.plan,
  workflows: (guestbook.plan.workflows ?? []).map((workflow) => ({
    ...workflow,
    guards: { ...workflow.guards, 'server stopped': () => true },
  })),
});
