import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { defineKind } from '../../src/machines/engine/kind.ts';
import type { RenderContext } from '../../src/machines/engine/render-context.ts';
import { kinds } from '../../src/machines/index.ts';
import { generatedSecret, passwordGenerator } from '../../src/machines/resources/data/secret.ts';
import { jobResource } from '../../src/machines/resources/jobs/job.ts';
import { restrictedPodSpec } from '../../src/machines/resources/pods/pod-spec.ts';
import { deploymentResource } from '../../src/machines/resources/workloads/workload.ts';
import { deletionPolicyField, imageField } from '../../src/machines/openstack/config/spec-fields.ts';
import { openSandboxCluster } from '../../src/testing/model/cluster.ts';
import { runModelTest } from '../../src/testing/model/report.ts';
import { imageFor } from '../../src/machines/openstack/pods/images.ts';
import { openStackOperator } from '../../src/machines/openstack/operator.ts';
import { unreachableWithoutCleanUp } from './unreachable.ts';

const spec = z.strictObject({ image: imageField, deletionPolicy: deletionPolicyField });
type Spec = z.output<typeof spec>;

const container = (scope: RenderContext<Spec>) => ({
  name: 'kettle',
  image: imageFor(scope, 'kettle'),
  user: 42,
  command: ['true'],
  mounts: [],
});

/** A made-up kind that has no tests of its own. */
const kettle = defineKind(
  { operator: openStackOperator, kind: 'Kettle', plural: 'kettles', description: 'Boils water.', spec },
  {
    version: 1,
    checkpointSecret: 'password',
    steps: {
      Filled: {
        description: 'The kettle is filled.',
        resources: [
          generatedSecret<Spec>({ id: 'password', keys: { password: passwordGenerator(16) } }),
          jobResource<Spec>({ id: 'fill', inputs: (scope) => ({ image: imageFor(scope, 'kettle') }), container }),
        ],
      },
      Boiling: {
        description: 'The water boils.',
        resources: [
          deploymentResource<Spec>({
            id: 'heater',
            replicas: () => 1,
            image: (scope) => imageFor(scope, 'kettle'),
            pod: (scope) => restrictedPodSpec(scope, container(scope)),
          }),
        ],
      },
    },
  },
);

describe('the model test of a new kind', () => {
  const options = { kinds: [...kinds, kettle], open: openSandboxCluster };

  it('needs only the declaration of the kind', async () => {
    const report = await runModelTest(kettle, { ...options, unreachable: unreachableWithoutCleanUp });
    expect([...report.coverageErrors, ...report.failures]).toEqual([]);
    expect(report.faults.used).toBe(report.faults.all);
    expect(report.covered).toBeGreaterThan(18);
  });

  it.each([
    {
      problem: 'omits an unreachable transition',
      unreachable: unreachableWithoutCleanUp.slice(1),
      transition: unreachableWithoutCleanUp[0]!,
    },
    {
      problem: 'has a reachable transition',
      unreachable: [...unreachableWithoutCleanUp, 'Ready → Degraded'],
      transition: 'Ready → Degraded',
    },
    {
      problem: 'has an unknown transition',
      unreachable: [...unreachableWithoutCleanUp, 'Ready → Cold'],
      transition: 'Ready → Cold',
    },
  ])('fails if the reviewed list $problem', async ({ unreachable, transition }) => {
    const report = await runModelTest(kettle, {
      ...options,
      transitionsOnly: true,
      sample: (paths) => paths.slice(0, 1),
      unreachable,
    });
    expect(report.coverageErrors).toEqual([expect.stringContaining(transition)]);
  });
});
