import type { ResourceType } from '../../kube/object.ts';
import type { KindDefinition } from './kind.ts';
import type { OperatorDefinition } from './operator-definition.ts';
import type { StoredResource } from './status/stored-status.ts';
import type { Workflow } from './workflow.ts';

/**
 * The part of a `KindDefinition` that is needed to list its resources and summarize their status. Except for `operator`,
 * it is plain data, which a program can load without the schemas and steps of the kind.
 */
export interface KindOutline {
  readonly operator: OperatorDefinition;
  readonly type: ResourceType<StoredResource>;
  readonly declaration: { readonly kind: string; readonly plural: string; readonly shortNames?: readonly string[] };
  readonly plan: {
    readonly workflows?: readonly Pick<Workflow<never>, 'name' | 'activity'>[];
    readonly operation?: object;
  };
}

/** Returns the data of a kind's outline as JSON. */
export function serializeKindOutline({ type, declaration, plan }: KindDefinition): string {
  const { kind, plural, shortNames } = declaration;
  return JSON.stringify({
    type,
    declaration: { kind, plural, shortNames },
    plan: {
      workflows: plan.workflows?.map(({ name, activity }) => ({ name, activity })),
      operation: plan.operation && {},
    },
  });
}
