import { expect, it } from 'vitest';
import { createTestCluster } from '../../test/support/test-cluster.ts';
import { Builtin } from '../kube/object.ts';
import { createLogger } from './server/log.ts';
import { warnIfSvcNamespaceExists } from './svc-namespace.ts';

it('logs a warning only if a namespace named svc exists', async () => {
  const cloud = await createTestCluster();
  const lines: string[] = [];
  const log = createLogger({ clock: cloud.clock, destination: { write: (line: string) => void lines.push(line) } });
  await warnIfSvcNamespaceExists(cloud.admin, log);
  expect(lines).toEqual([]);
  await cloud.admin.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'svc' } });
  await warnIfSvcNamespaceExists(cloud.admin, log);
  expect(lines).toEqual([expect.stringContaining('-n svc')]);
  cloud.world.stop();
});
