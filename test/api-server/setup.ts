import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stopRealCluster } from '../support/real-cluster.ts';

/** Creates the directory in which workers register their clusters (see `cluster.ts`). The teardown stops them all. */
export default function setup(): () => void {
  const folder = mkdtempSync(join(tmpdir(), 'test-api-'));
  process.env['TEST_CLUSTERS'] = folder;
  return () => {
    for (const name of readdirSync(folder)) stopRealCluster(name);
    rmSync(folder, { recursive: true });
  };
}
