import { digest, live, now, pod, scopeWith } from './scope.ts';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import type { Finding } from '../../src/machines/engine/child.ts';
import type { Scope } from '../../src/machines/engine/scope.ts';
import { job } from '../../src/machines/parts/pods/job.ts';

export interface Spec {
  readonly image: string;
}

export const sync = job<Spec>({
  id: 'sync',
  key: (scope) => ({ image: scope.cr.spec.image, password: scope.digest('password') }),
  program: (scope) => ({ name: 'sync', image: scope.cr.spec.image, user: 42425, command: ['sync'], mounts: [] }),
  learn: () => ({ release: '2025.1' }),
  says: { what: 'a word', form: /^[a-z]+$/ },
});

export type Given = Parameters<typeof scopeWith<Spec>>[0];

export const given = (more: Given = {}): Scope<Spec> => scopeWith<Spec>({ spec: { image: 'new' }, ...more });
export const look = (more: Given = {}): Finding => sync.look(given(more));
export const key = (image: string, digests = digest) => ({ image, password: digests('password') });

/** The Job as it was made for `image`, with this status. */
export function jobFor(image: string, status: object = {}, annotations: Record<string, string> = {}): KubeObject {
  const { due } = sync.look(scopeWith<Spec>({ spec: { image } }));
  if (due?.verb !== 'create') throw new Error('the Job is not made');
  const { metadata, ...rest } = due.object;
  return live(Builtin.Job, 'a-sync', {
    ...rest,
    metadata: { ...metadata, uid: 'uid-of-job', annotations: { ...metadata.annotations, ...annotations } },
    status,
  });
}

export const at = (ms: number): string => new Date(ms).toISOString();
export const ended = (type: 'Complete' | 'Failed', more: object = {}) => ({
  conditions: [{ type, status: 'True', lastTransitionTime: at(now), ...more }],
});
export const running = pod('sync', { phase: 'Running', containerStatuses: [{ name: 'sync', state: { running: {} } }] });
export const waits = pod('sync', {
  phase: 'Pending',
  containerStatuses: [
    { name: 'sync', image: 'new', state: { waiting: { reason: 'ImagePullBackOff', message: 'no such image' } } },
  ],
});
export const done = { jobs: { sync: key('new') } };
export const uidLabel = 'batch.kubernetes.io/controller-uid';

/** A Pod of the Job that `jobFor` makes, which has ended. */
export function ownPod(phase: 'Succeeded' | 'Failed', labels: object = {}, message = 'word'): KubeObject {
  const terminated = { exitCode: phase === 'Succeeded' ? 0 : 1, message };
  const found = pod('sync', { phase, containerStatuses: [{ name: 'sync', state: { terminated } }] });
  const { metadata } = found;
  return { ...found, metadata: { ...metadata, labels: { ...metadata.labels, [uidLabel]: 'uid-of-job', ...labels } } };
}
