import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';

/** Runs the forced command, and returns what it would execute. */
function run(command: string): string | undefined {
  const args = ['-c', 'exec() { echo -n "$@"; }; . "$0"', join(import.meta.dirname, 'scripts/migration_command.sh')];
  const { status, stdout } = spawnSync('/bin/bash', args, {
    env: { SSH_ORIGINAL_COMMAND: command },
    stdio: ['ignore', 'pipe', 'ignore'],
    encoding: 'utf8',
  });
  return status === 0 ? stdout : undefined;
}

const root = '/var/lib/nova/instances';

it.each([
  `touch ${root}/a-1/b.tmp`,
  `rm ${root}/a-1/b.tmp`,
  `mkdir -p ${root}/a-1`,
  `rm -rf ${root}/a-1`,
  `scp -r -t ${root}/a-1/disk.eph0`,
  `scp -r -f ${root}/_base/0f`,
])('the migration account runs %j', (command) => expect(run(command)).toBe(command));

it.each([
  '',
  'id',
  'internal-sftp',
  `rm -rf ${root}/`,
  `scp -r -f ${root}/../compute_id`,
  `rm ${root}/a /tmp/b`,
  `rm ${root}/*`,
  `touch ${root}/a\nid`,
])('the migration account rejects %j', (command) => expect(run(command)).toBeUndefined());
