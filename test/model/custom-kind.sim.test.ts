import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { defineKind } from '../../src/machines/engine/kind.ts';
import type { Scope } from '../../src/machines/engine/scope.ts';
import { kinds } from '../../src/machines/index.ts';
import { generated, password } from '../../src/machines/parts/data/secret.ts';
import { job } from '../../src/machines/parts/pods/job.ts';
import { directPod, imageFor } from '../../src/machines/parts/pods/pod-spec.ts';
import { deployment } from '../../src/machines/parts/pods/workload.ts';
import { deletionPolicy, image } from '../../src/machines/parts/spec.ts';
import { sandbox } from './cluster.ts';
import { testModel } from './report.ts';
import { withoutCleanUp } from './unreachable.ts';

const spec = z.strictObject({ image, deletionPolicy });
type Spec = z.output<typeof spec>;

const program = (scope: Scope<Spec>) => ({
  name: 'kettle',
  image: imageFor(scope, 'kettle'),
  user: 42,
  command: ['true'],
  mounts: [],
});

/** A kind that no test was ever written for. */
const kettle = defineKind(
  { kind: 'Kettle', plural: 'kettles', about: 'Boils water.', spec },
  {
    version: 1,
    recordOn: 'password',
    steps: {
      Filled: {
        about: 'There is water in it.',
        apply: [
          generated<Spec>({ id: 'password', keys: { password: password(16) } }),
          job<Spec>({ id: 'fill', key: (scope) => ({ image: imageFor(scope, 'kettle') }), program }),
        ],
      },
      Boiling: {
        about: 'The water boils.',
        apply: [
          deployment<Spec>({
            id: 'heater',
            replicas: () => 1,
            image: (scope) => imageFor(scope, 'kettle'),
            pod: (scope) => directPod(scope, program(scope)),
          }),
        ],
      },
    },
  },
);

describe('the model test of a new kind', () => {
  const options = { kinds: [...kinds, kettle], open: sandbox };

  it('needs only the declaration of the kind', async () => {
    const report = await testModel(kettle, { ...options, unreachable: withoutCleanUp });
    expect([...report.coverageErrors, ...report.failures]).toEqual([]);
    expect(report.means.used).toBe(report.means.all);
    expect(report.covered).toBeGreaterThan(18);
  });

  it.each([
    { problem: 'omits an unreachable transition', unreachable: withoutCleanUp.slice(1), named: withoutCleanUp[0]! },
    {
      problem: 'has a reachable transition',
      unreachable: [...withoutCleanUp, 'Ready → Degraded'],
      named: 'Ready → Degraded',
    },
    { problem: 'has an unknown transition', unreachable: [...withoutCleanUp, 'Ready → Cold'], named: 'Ready → Cold' },
  ])('fails if the reviewed list $problem', async ({ unreachable, named }) => {
    const report = await testModel(kettle, { ...options, arrowsOnly: true, every: 100, unreachable });
    expect(report.coverageErrors).toEqual([expect.stringContaining(named)]);
  });
});
