import { Builtin, type KubeObject, type ResourceType } from '../../src/kube/object.ts';
import { kinds } from '../../src/machines/index.ts';

export function nameOf({ kind, metadata }: KubeObject): string {
  return `${kind}/${metadata.namespace}/${metadata.name}`;
}

export function typeOf(kind: string): ResourceType {
  const found =
    kinds.find(({ type }) => type.kind === kind)?.type ??
    Object.values(Builtin).find((candidate) => candidate.kind === kind);
  if (found === undefined) throw new Error(`there is no kind ${kind}`);
  return found;
}

/** Ready, and at what is wanted now. */
export function isReady(cr: KubeObject): boolean {
  return conditionOf(cr, 'Ready') === 'True' && statusOf(cr).observedGeneration === cr.metadata.generation;
}

export function conditionOf(cr: KubeObject, type: string): string | undefined {
  return statusOf(cr).conditions?.find((condition) => condition.type === type)?.status;
}

export interface CrStatus {
  readonly observedGeneration?: number;
  readonly conditions?: readonly { readonly type: string; readonly status: string }[];
  readonly waitingFor?: string;
  readonly cause?: { readonly reason: string };
  readonly machine?: { readonly since: string; readonly history: readonly object[]; readonly checkpoint: object };
}

export function statusOf(cr: KubeObject): CrStatus {
  return (cr['status'] ?? {}) as CrStatus;
}
