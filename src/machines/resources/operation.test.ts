import { expect, it } from 'vitest';
import { Builtin } from '../../kube/object.ts';
import type { RenderContext } from '../engine/render-context.ts';
import { buildDeleteAction } from './delete-action.ts';
import { task } from './operation.ts';

it('a task is observed again after its request, because no watch reports the change of a foreign object', () => {
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { namespace: 'default', name: 'cache', uid: '1' } };
  const action = buildDeleteAction(Builtin.Pod, pod, 'Background', 'restarting a Pod');
  const restart = task({ id: 'restart', type: Builtin.Pod, name: () => 'cache', done: 'Done', next: () => action });
  expect(restart.observe({ now: 5000 } as RenderContext<unknown>)).toMatchObject({ action, requeueAt: 6000 });
});
