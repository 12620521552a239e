import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stopRealCluster } from '../support/real-cluster.ts';

/** As many files run at a time, each with a cluster of its own: an operator looks after all of one. */
export const atATime = 2;

export const clusterOf = (worker: string | number): string => `test-api-${worker}`;

/** Workers start their clusters (`cluster.ts`) and tell of them in a folder; they are stopped when all is done. */
export default function setup(): () => void {
  const folder = mkdtempSync(join(tmpdir(), 'test-api-'));
  process.env['TEST_CLUSTERS'] = folder;
  return () => {
    for (let worker = 1; worker <= atATime; worker++) stopRealCluster(clusterOf(worker));
    rmSync(folder, { recursive: true });
  };
}
