import { expect, it } from 'vitest';
import { testCloud } from '../../test/support/cloud.ts';
import { Builtin } from '../kube/object.ts';
import { createLog } from './serving/log.ts';
import { tellOfSvcNamespace } from './svc-namespace.ts';

it('a namespace that would be sent the passwords of all others is told at the start, and none other is', async () => {
  const cloud = await testCloud();
  const lines: string[] = [];
  const log = createLog({ clock: cloud.clock, destination: { write: (line: string) => void lines.push(line) } });
  await tellOfSvcNamespace(cloud.admin, log);
  expect(lines).toEqual([]);
  await cloud.admin.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'svc' } });
  await tellOfSvcNamespace(cloud.admin, log);
  expect(lines).toEqual([expect.stringContaining('-n svc')]);
  cloud.world.stop();
});
