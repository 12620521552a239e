import { expect, it } from 'vitest';
import { summarizeResource } from '../diagnosis/summary.ts';
import type { KubeObject } from '../../kube/object.ts';
import type { KindOutline } from '../../machines/engine/kind-outline.ts';
import { kinds } from '../../machines/index.ts';
import { Annotation } from '../../machines/openstack/operator.ts';
import { kindOutlines } from './kind-outlines.ts';

it.each(kinds.map((kind, index) => ({ name: kind.type.kind, kind, outline: kindOutlines[index]! })))(
  'the outline of $name gives the same summaries as its definition',
  ({ name, kind, outline }) => {
    const resource = (annotations: Record<string, string>, workflows: readonly object[] = []): KubeObject => ({
      apiVersion: 'openstack.k8s.io/v1alpha1',
      kind: name,
      metadata: { name: 'a', annotations },
      status: { machine: { version: 1, value: 'Progressing' }, workflows },
    });
    const resources = [
      resource({ [Annotation.paused]: 'true' }),
      ...(kind.plan.workflows ?? []).map((workflow) => resource({}, [{ name: workflow.name, category: 'planned' }])),
    ];
    const describeAll = (each: KindOutline) => [
      [each.type, each.declaration.shortNames, each.plan.operation === undefined],
      ...resources.map((cr) => summarizeResource(each, cr)),
    ];
    expect(describeAll(outline)).toEqual(describeAll(kind));
  },
);
