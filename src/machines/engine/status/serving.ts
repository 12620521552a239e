import type { Finding } from '../child.ts';
import type { Kind } from '../kind.ts';
import type { Scope } from '../scope.ts';
import { availabilityOf, type Serving } from './peers.ts';

/** It serves while each part that answers others does, and so does every resource that all requests need. */
export function servingOf(kind: Kind, scope: Scope<unknown>, findings: readonly Finding[]): Serving {
  const parts = findings.filter(({ serves }) => serves !== undefined);
  const silent = parts.find(({ serves }) => serves === false);
  if (silent !== undefined) {
    const { reason, message, by, since } = silent;
    const isStopped = silent.is === 'ready';
    return {
      is: false,
      reason: isStopped ? 'Stopped' : reason,
      message: isStopped ? `${by.kind}/${by.name} is scaled to zero replicas` : message,
      by,
      ...(since === undefined ? {} : { since }),
    };
  }
  for (const [name, use] of Object.entries(kind.plan.uses ?? {})) {
    if (use.vital !== true || !scope.uses(name)) continue;
    const lack = availabilityOf(scope.peer(name));
    if (lack !== undefined) return { is: false, ...lack };
  }
  const [latest] = parts.filter(({ since }) => since !== undefined).sort((a, b) => (b.since ?? 0) - (a.since ?? 0));
  return {
    is: true,
    reason: 'Serving',
    message: 'The service is available to its clients',
    ...(latest === undefined ? {} : { by: latest.by, since: latest.since ?? 0 }),
    ...(latest?.brokeOffAt === undefined ? {} : { brokeOffAt: latest.brokeOffAt }),
  };
}
