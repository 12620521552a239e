import { expect, it } from 'vitest';
import * as z from 'zod';
import { createTestCluster, isReady } from '../../../test/support/test-cluster.ts';
import type { KubeClient } from '../../kube/client.ts';
import { Builtin } from '../../kube/object.ts';
import { readCheckpoint } from '../../machines/engine/checkpoint.ts';
import { defineKind } from '../../machines/engine/kind.ts';
import type { ManagedResource } from '../../machines/engine/managed-resource.ts';
import { readStatusCheckpoint } from '../../machines/engine/status/stored-status.ts';
import { deletionPolicyField } from '../../machines/openstack/config/spec-fields.ts';
import { generatedSecret, passwordGenerator } from '../../machines/resources/data/secret.ts';
import { serviceResource } from '../../machines/resources/network/service.ts';
import { Annotation, openStackOperator } from '../../machines/openstack/operator.ts';
import { defineEntry } from '../../machines/engine/checkpoint-entry.ts';
import { applyReport } from '../../machines/engine/report.ts';

const spec = z.strictObject({ deletionPolicy: deletionPolicyField });
type Spec = z.output<typeof spec>;

const entry = defineEntry('size', 'data', z.number()).write(3);
const service = serviceResource<Spec>({ id: 'service', workloadId: 'server', ports: { http: 80 } });

/** A Service whose creation has a write-ahead entry. Its observation records the same entry in memory. */
const serviceWithWriteAhead: ManagedResource<Spec> = {
  ...service,
  observe: (scope) =>
    applyReport(service.observe(scope), { writeAhead: { entries: entry }, checkpointPatch: { entries: entry } }),
};

it.each([
  { storage: 'the checkpoint Secret', plan: { checkpointSecret: 'password' } },
  { storage: 'the status', plan: {} },
])('saves a write-ahead entry in $storage before its action, although it is already in memory', async ({ plan }) => {
  const password = generatedSecret<Spec>({ id: 'password', keys: { password: passwordGenerator(16) } });
  const kind = defineKind(
    { operator: openStackOperator, kind: 'Example', plural: 'examples', description: 'A kind for tests.', spec },
    {
      version: 1,
      ...plan,
      steps: {
        SecretsReady: { description: 'The password exists.', resources: [password] },
        Deployed: { description: 'The Service exists.', resources: [serviceWithWriteAhead] },
      },
    },
  );
  const cloud = await createTestCluster({ kinds: [kind] });
  const savedAtCreation: unknown[] = [];
  const realClient = cloud.world.client();
  const client: KubeClient = {
    ...realClient,
    apply: (type, object, options) => {
      if (type === Builtin.Service) {
        const [secret] = cloud.world.api.store.list(Builtin.Secret, 'default');
        const annotation = secret?.metadata.annotations?.[Annotation.record];
        savedAtCreation.push(readCheckpoint(annotation, readStatusCheckpoint(cloud.cr('Example', 'e')!)).entries);
      }
      return realClient.apply(type, object, options);
    },
  };
  await cloud.start({ client });
  await cloud.apply('Example', 'e', {});

  expect(await cloud.clock.advanceUntil(() => isReady(cloud.cr('Example', 'e')), 60_000)).toBe(true);
  expect(savedAtCreation).toEqual([entry]);
});
