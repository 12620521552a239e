import { live, marksOf, scopeWith } from './scope.ts';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import type { Child } from '../../src/machines/engine/child.ts';
import { directPod } from '../../src/machines/parts/pods/pod-spec.ts';
import { statefulSet } from '../../src/machines/parts/pods/stateful-set.ts';
import { deployment } from '../../src/machines/parts/pods/workload.ts';

export interface Spec {
  readonly replicas?: number;
  readonly image?: string;
  readonly size?: string;
  readonly tolerations?: readonly object[];
  readonly cpu?: string;
  readonly config?: string;
}

export type Given = NonNullable<Parameters<typeof scopeWith<Spec>>[0]>;
export const claims = [0, 1, 2].map((ordinal) =>
  live(Builtin.PersistentVolumeClaim, `data-a-api-${ordinal}`, {
    metadata: { annotations: marksOf(Builtin.PersistentVolumeClaim, `data-a-api-${ordinal}`) },
  }),
);
export const scope = ({ objects = [], ...more }: Given = {}) =>
  scopeWith<Spec>({ spec: {}, ...more, objects: [...objects, ...claims] });

export const common: Parameters<typeof deployment<Spec>>[0] = {
  id: 'api',
  replicas: (spec) => spec.replicas ?? 1,
  image: (given) => given.cr.spec.image ?? 'image:1',
  config: (given) => given.digest(given.cr.spec.config ?? 'config'),
  pod: (given) =>
    directPod(given, {
      name: 'api',
      image: given.cr.spec.image ?? 'image:1',
      user: 42425,
      command: ['run'],
      mounts: [
        { at: '/etc/x', secret: 'x' },
        { at: '/tmp', empty: true },
      ],
      placement: {
        tolerations: given.cr.spec.tolerations,
        resources: given.cr.spec.cpu === undefined ? undefined : { requests: { cpu: given.cr.spec.cpu }, limits: {} },
      },
    }),
};
export const api = deployment<Spec>(common);
export const set = statefulSet<Spec>({
  ...common,
  service: (given) => given.name,
  storage: (spec) => ({ size: spec.size ?? '10Gi' }),
});

/** What was wanted with this spec, as the API server returns it: what is empty is left out. */
export function stored(child: Child<Spec>, spec: Spec = {}, status: object = {}, of: Given = {}): KubeObject {
  const { due } = child.look(scope({ ...of, spec }));
  if (due?.verb !== 'create') throw new Error('not created');
  const { metadata, ...rest } = due.object;
  const clean = (_: string, value: unknown) => (Array.isArray(value) && value.length === 0 ? undefined : value);
  return JSON.parse(
    JSON.stringify(
      live(child.type, metadata.name, { ...rest, metadata: { ...metadata, generation: 2 }, status }),
      clean,
    ),
  ) as KubeObject;
}

export const up = { observedGeneration: 2, replicas: 1, updatedReplicas: 1, readyReplicas: 1, availableReplicas: 1 };
export const once = { record: { completed: { api: 'image:1' } } };
