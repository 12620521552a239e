import { describe, expect, it, onTestFinished } from 'vitest';
import { housekeepingConditionType } from '../../../src/machines/openstack/service/housekeeping.ts';
import { conditionOf } from '../../support/test-cluster.ts';
import { api, cloudName, namespace } from '../guest/cloud.ts';
import { patchCloud } from '../services/cloud.ts';
import { runSqlAsRoot } from '../support/cluster.ts';
import { getObject, waitFor } from '../support/kubectl.ts';
import { listUnreadyResources } from '../support/readiness.ts';

const services = ['keystone', 'glance', 'cinder', 'nova', 'heat'];

const queryCinder = async (statement: string): Promise<string> =>
  (await runSqlAsRoot(namespace, `${cloudName}-mariadb-0`, `USE ${cloudName}_cinder__cinder; ${statement}`)).trim();

async function hasSucceeded(service: string): Promise<boolean> {
  const resource = await getObject(namespace, service, `${cloudName}-${service}`);
  const condition = conditionOf(resource, housekeepingConditionType);
  if (condition?.status === 'False') throw new Error(condition.message);
  return condition?.status === 'True';
}

describe('housekeeping', () => {
  it('succeeds in every service, and purges only the rows that are older than the retention period', async () => {
    for (const name of ['purge-old', 'purge-recent']) {
      const created = await api<{ volume_type: { id: string } }>('volume', 'POST', '/types', { volume_type: { name } });
      await api('volume', 'DELETE', `/types/${created.volume_type.id}`);
    }
    await queryCinder("UPDATE volume_types SET deleted_at = deleted_at - INTERVAL 31 DAY WHERE name = 'purge-old'");

    onTestFinished(async () => {
      await patchCloud({ housekeeping: null });
      await waitFor('the edit to finish', 240, async () => (await listUnreadyResources(namespace)).length === 0, 2000);
    });
    // The services receive the schedule one at a time, so a service can miss its first run.
    await patchCloud({ housekeeping: { schedule: '*/3 * * * *' } });
    for (const service of services)
      await waitFor(`the housekeeping of ${service}`, 240, () => hasSucceeded(service), 2000);

    expect(await queryCinder("SELECT name FROM volume_types WHERE name LIKE 'purge-%'")).toBe('purge-recent');
  });
});
