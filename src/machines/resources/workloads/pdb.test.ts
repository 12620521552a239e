import { expect, it } from 'vitest';
import { createRenderContext } from '../../../../test/support/render-context.ts';
import { podDisruptionBudget } from './pdb.ts';

const resource = podDisruptionBudget<{ replicas: number }>({ workloadId: 'api', replicas: ({ replicas }) => replicas });

it('keeps a running service Ready while its PodDisruptionBudget does not exist yet', () => {
  const observation = resource.observe(createRenderContext({ spec: { replicas: 2 } }));
  expect(observation).toMatchObject({ health: 'ready', completed: true, action: { verb: 'create' } });
  expect(resource.observe(createRenderContext({ spec: { replicas: 1 } }))).toMatchObject({ reason: 'NotNeeded' });
});
