import { Builtin, type KubeObject } from '../../../src/kube/object.ts';
import {
  isAdoptionRequested,
  findManagingKind,
  formatKindAndName,
  type InvariantChecker,
  type InvariantContext,
} from '../invariant-context.ts';

/**
 * Checks invariant I16: the operator uses and modifies only objects that it owns. Matching labels and annotations are
 * not enough. An object is exempt if a user has requested its adoption.
 */
export function createUnownedObjectChecker(ctx: InvariantContext): InvariantChecker {
  /** The Secrets that users wrote, keyed by each of their base64 values. */
  const secretsByValue = new Map<string, KubeObject>();

  const isUnowned = (object: KubeObject | undefined): boolean =>
    object !== undefined && ctx.isInjected(object) && !isAdoptionRequested(ctx, object);

  function checkMounts(pod: KubeObject): void {
    const text = JSON.stringify(pod['spec']);
    for (const type of [Builtin.Secret, Builtin.PersistentVolumeClaim]) {
      for (const object of ctx.api.list(type, { namespace: pod.metadata.namespace ?? '' }).items) {
        if (isUnowned(object) && text.includes(`"${object.metadata.name}"`))
          ctx.reportViolation('I16', `${formatKindAndName(pod)} uses ${formatKindAndName(object)}, which is unowned`);
      }
    }
  }

  return {
    onObjectChanged: ({ type, object, previous }, request) => {
      if (object.kind === 'Secret' && type !== 'DELETED' && ctx.isUserWrite()) {
        for (const value of Object.values((object['data'] ?? {}) as Record<string, string>))
          secretsByValue.set(value, object);
      }
      if (object.kind === 'Pod' && type === 'ADDED' && findManagingKind(ctx, object) !== undefined) checkMounts(object);
      if (request === undefined) return;
      if (isUnowned(previous ?? object))
        ctx.reportViolation(
          'I16',
          `${formatKindAndName(object)}, which is unowned, was ${type === 'DELETED' ? 'deleted' : 'changed'}`,
        );
      if (object.kind !== 'Secret' || type === 'DELETED') return;
      const texts = Object.values((object['data'] ?? {}) as Record<string, string>).map(decodeBase64);
      for (const [value, source] of secretsByValue) {
        if (isUnowned(source) && texts.some((text) => text.includes(decodeBase64(value))))
          ctx.reportViolation(
            'I16',
            `${formatKindAndName(object)} contains a value of the unowned ${formatKindAndName(source)}`,
          );
      }
    },
  };
}

function decodeBase64(value: string): string {
  return Buffer.from(value, 'base64').toString('latin1');
}
