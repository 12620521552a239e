// @module-tag data-safety
/** Tuning, housekeeping, key rotation, backups and disaster recovery. They share one cloud, because its deployment is slow. */
import { beforeAll, beforeEach } from 'vitest';
import { namespace } from '../guest/cloud.ts';
import { ensureServicesCloud } from '../services/cloud.ts';
import { dumpClusterState } from '../support/dump.ts';
import { cloudSpec } from './spec.ts';

beforeAll(() => ensureServicesCloud(cloudSpec));
beforeEach(({ onTestFailed }) => onTestFailed(async () => console.log(await dumpClusterState([namespace])), 120_000));

// Each module registers its tests. The backup tests are last, because they replace the cluster.
await import('./tuning.ts');
await import('./housekeeping.ts');
await import('./barbican.ts');
await import('./backup.ts');
