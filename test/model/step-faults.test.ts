import { expect, it } from 'vitest';
import { getKindByName } from './suite.ts';
import { kinds } from '../../src/machines/index.ts';
import { listStepFaultTargets } from '../../src/testing/model/step-faults.ts';

it('does not target a resource that its step does not wait for', () => {
  const steps = listStepFaultTargets(getKindByName('OpenStackControlPlane'), kinds);
  const ids = steps.flatMap(({ resources }) => resources.map(({ id }) => id));
  expect(ids).toContain('glance');
  expect(ids.filter((id) => id.startsWith('monitor'))).toEqual([]);
});
