import { isDeepStrictEqual } from 'node:util';
import { Builtin, type KubeObject } from '../../../src/kube/object.ts';
import { Label } from '../../../src/machines/engine/annotations.ts';
import { mariadb } from '../../../src/machines/openstack/kinds/mariadb/index.ts';
import { Annotation } from '../../../src/machines/openstack/operator.ts';
import type { StoreEvent } from '../../../src/tools/sandbox/store/store.ts';
import { formatKindAndName, getPath, type InvariantChecker, type InvariantContext } from '../invariant-context.ts';

/**
 * Checks invariant I20: nothing changes the databases, their server or their keys during a restore or a dump. The
 * checker assumes one MariaDB in each namespace, and does not read the claims of the lock.
 */
export function createDatabaseLockChecker(ctx: InvariantContext): InvariantChecker {
  return {
    onObjectChanged: (event) => {
      const change = classifyChange(event);
      if (change === undefined) return;
      const { namespace = '' } = event.object.metadata;
      const list = (type: typeof mariadb.type | typeof Builtin.Pod): readonly KubeObject[] =>
        ctx.api.list(type, { namespace }).items;
      const report = (when: string) =>
        ctx.reportViolation('I20', `${change} (${formatKindAndName(event.object)}) ${when}`);
      if (ctx.kinds.every(({ type }) => type.kind !== 'OpenStackRestore')) return;
      const isRestoring = list(mariadb.type).some(({ metadata }) => Annotation.restore in (metadata.annotations ?? {}));
      if (isRestoring !== (change === 'import')) report(isRestoring ? 'during a restore' : 'outside a restore');
      if (['db-sync', 'import', 'key change'].includes(change) && list(Builtin.Pod).some(isDumping))
        report('during a dump');
    },
  };
}

/** The dump is an init container, so its Pod is still Pending. */
function isDumping(pod: KubeObject): boolean {
  return pod.metadata.labels?.[Label.component] === 'upload' && getPath(pod, 'status', 'phase') === 'Pending';
}

function classifyChange({ type, object, previous }: StoreEvent): string | undefined {
  const hasChanged = (...path: string[]) =>
    type === 'MODIFIED' && !isDeepStrictEqual(getPath(previous, ...path), getPath(object, ...path));
  const { kind, metadata } = object;
  if (kind === 'Job' && type === 'ADDED') return /-(db-sync|upload|import)$/.exec(metadata.name)?.[1];
  if (kind === 'Secret' && metadata.name.endsWith('-kek')) {
    const isRestored = metadata.annotations?.[Annotation.rotatedFor]?.startsWith('restore=') === true;
    return hasChanged('data') && !isRestored ? 'key change' : undefined;
  }
  if (kind === 'StatefulSet' && metadata.name.endsWith('mariadb'))
    return hasChanged('spec', 'replicas') ? 'scaling' : undefined;
  return kind === 'Keystone' && hasChanged('spec', 'release') ? 'release change' : undefined;
}
