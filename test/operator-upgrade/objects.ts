import { Builtin, type KubeObject, type ResourceType } from '../../src/kube/object.ts';
import { kinds } from '../../src/machines/index.ts';

export function qualifiedNameOf({ kind, metadata }: KubeObject): string {
  return `${kind}/${metadata.namespace}/${metadata.name}`;
}

export function resourceTypeOf(kind: string): ResourceType {
  const found =
    kinds.find(({ type }) => type.kind === kind)?.type ??
    Object.values(Builtin).find((candidate) => candidate.kind === kind);
  if (found === undefined) throw new Error(`unknown kind ${kind}`);
  return found;
}

/** Returns true if the resource is Ready, runs no workflow, and its status reflects the current spec. */
export function isReadyAtCurrentGeneration(cr: KubeObject): boolean {
  return (
    conditionStatusOf(cr, 'Ready') === 'True' &&
    conditionStatusOf(cr, 'Progressing') === undefined &&
    statusOf(cr).observedGeneration === cr.metadata.generation
  );
}

export function conditionStatusOf(cr: KubeObject, type: string): string | undefined {
  return statusOf(cr).conditions?.find((condition) => condition.type === type)?.status;
}

export interface CustomResourceStatus {
  readonly observedGeneration?: number;
  readonly conditions?: readonly { readonly type: string; readonly status: string }[];
  readonly waitingFor?: string;
  readonly cause?: { readonly reason: string };
  readonly machine?: { readonly since: string; readonly checkpoint: object };
}

export function statusOf(cr: KubeObject): CustomResourceStatus {
  return (cr['status'] ?? {}) as CustomResourceStatus;
}
