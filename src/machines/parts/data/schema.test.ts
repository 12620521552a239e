import { expect, it } from 'vitest';
import { mariadbSaying, scopeWith } from '../../../../test/support/scope.ts';
import { schemaJob } from './schema.ts';

const image = 'quay.io/openstack.kolla/glance-api:2026.2-ubuntu-noble';

it('a schema that has come to its release is not on its way there, whatever an older status says', () => {
  const job = schemaJob<{ readonly release: string; readonly database: object }>({
    image: () => image,
    program: () => ({ user: 1, command: [], mounts: [] }),
    status: () => [],
  });
  const scope = scopeWith({
    kind: 'Glance',
    spec: { release: '2026.2', database: {} },
    peers: { database: mariadbSaying({ dataID: 'd' }) },
    record: {
      dataID: 'd',
      release: '2026.2',
      jobs: { 'db-sync': { image, database: 'd' } },
      jobOutputs: { 'db-sync': '2026.2' },
    },
  });
  expect(job.look(scope)).toMatchObject({ is: 'ready', learned: { jobOutputs: { 'db-sync': undefined } } });
  expect(job.look(scope).learned?.jobOutputs).toHaveProperty('db-sync');
});
