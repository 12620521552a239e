import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { all } from './tried.ts';

/**
 * The suite takes the node for itself, from an empty control plane on: what an earlier run left is no part of a test.
 * Binaries and images are kept, and made only where they are missing. Needs root. With `KEEP_NODE=1` a node that runs
 * is taken as it is, with operator and cloud, and goes on running: for working on one test with `-t`.
 */
export default function setup(): () => void {
  return startNode('.', all, process.env['KEEP_NODE'] !== undefined);
}

/** The node with the operator's image of this tree and the images of these releases; returns what ends it. */
export function startNode(tree: string, releases: readonly string[], keep = false): () => void {
  process.umask(0o022);
  if (!keep) {
    run('cluster/node-stop.sh');
    run('cluster/stop.sh', '--name', 'node', '--wipe');
  }
  run('cluster/deps.sh', 'cluster', 'node', 'images');
  execFileSync(process.execPath, ['scripts/build.ts'], { cwd: tree, stdio: 'inherit' });
  run('cluster/images/operator.sh', join(tree, 'dist'));
  run('cluster/node-start.sh', ...releases);
  return () => {
    if (!keep) run('cluster/node-stop.sh');
  };
}

function run(script: string, ...args: string[]): void {
  execFileSync('bash', [script, ...args], { stdio: 'inherit' });
}
