/** The optional services and Keystone's identity sources. They share one cloud, because its deployment is slow. */
import { beforeAll, beforeEach } from 'vitest';
import { namespace } from '../guest/cloud.ts';
import { dumpClusterState } from '../support/dump.ts';
import { kubectl } from '../support/kubectl.ts';
import { ensureServicesCloud } from './cloud.ts';

beforeAll(async () => {
  await kubectl(['apply', '-f', 'test/e2e/support/small-requests.yaml']);
  await ensureServicesCloud();
});
beforeEach(({ onTestFailed }) => onTestFailed(async () => console.log(await dumpClusterState([namespace])), 120_000));

// Each module registers its tests.
await import('./horizon.ts');
await import('./policy.ts');
await import('./heat.ts');
await import('./identity.ts');
