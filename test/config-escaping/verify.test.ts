import { describe, expect, it } from 'vitest';
import { buildSmokeTest } from '../../src/cli/commands/verify/verify.ts';
import { kinds } from '../../src/machines/index.ts';
import { runSubprocess } from './subprocess.ts';

/** One run of the smoke test. */
interface Run {
  /** The number of the request during which the script receives SIGTERM. */
  readonly terminateAt?: number;
  /** The number of the last request before the script is killed. */
  readonly killAfter?: number;
  /** Members get HTTP 403 for each SDK method or URL path that contains this text. */
  readonly forbid?: string;
  /** The type of a service that is in the catalog, but has no custom resource. */
  readonly removed?: string;
  /** How many of the directly preceding runs still have a running Job. */
  readonly activeRuns?: number;
}

interface RunResult {
  readonly requests: number;
  /** The role that created each type of resource. */
  readonly creators: Record<string, string>;
  readonly failed: string[];
  /** The type of each resource that exists after the run. */
  readonly remaining: string[];
}

async function execute(...runs: Run[]): Promise<RunResult[]> {
  const command = [process.env['TEST_PYTHON'] ?? '', 'test/config-escaping/verify_cloud.py'];
  const { stdout, stderr } = await runSubprocess(command, JSON.stringify({ script: buildSmokeTest(kinds), runs }));
  expect(stderr).toBe('');
  return JSON.parse(stdout) as RunResult[];
}

async function listRequestNumbers(): Promise<number[]> {
  const [result] = await execute({});
  expect(result?.requests).toBeGreaterThan(20);
  return Array.from({ length: result?.requests ?? 0 }, (_, index) => index + 1);
}

const success = { failed: [], remaining: [] };

describe('the smoke test of verify', () => {
  it('creates only the project, the user and the flavor as admin', async () => {
    const [result] = await execute({});
    expect(result).toMatchObject(success);
    expect(result?.creators).toEqual({
      project: 'admin',
      user: 'admin',
      flavor: 'admin',
      image: 'member',
      network: 'member',
      port: 'member',
      server: 'member',
      secret: 'member',
    });
  });

  it.each([
    { forbid: 'secrets', step: 'secret' },
    { forbid: 'authorize', step: 'token' },
  ])('fails and cleans up if only admin can pass the step $step', async ({ forbid, step }) => {
    expect(await execute({ forbid })).toMatchObject([{ failed: [step], remaining: [] }]);
  });

  it('skips a removed service whose catalog entry was retained', async () => {
    expect(await execute({ removed: 'key-manager', forbid: 'secrets' })).toMatchObject([success]);
  });

  it('leaves nothing behind after SIGTERM during any request', async () => {
    const runs = (await listRequestNumbers()).map((terminateAt) => ({ terminateAt }));
    expect(await execute(...runs)).toMatchObject(runs.map(() => success));
  });

  it('deletes the resources of an earlier run that was killed after any request', async () => {
    const numbers = await listRequestNumbers();
    const results = await execute(...numbers.flatMap((killAfter) => [{ killAfter }, {}]));
    expect(results.flatMap(({ remaining }) => remaining)).toContain('secret');
    expect(results).toMatchObject(numbers.flatMap(() => [{}, success]));
  });

  it('keeps a project until a later run can empty it', async () => {
    expect(await execute({ forbid: 'delete_image' }, {})).toMatchObject([
      { failed: ['clean'], remaining: ['image', 'project', 'security_group', 'user'] },
      success,
    ]);
  });

  it('does not touch an older active run, or the abandoned project which that run deletes', async () => {
    const [, before, after] = await execute({ killAfter: 12 }, { killAfter: 12 }, { activeRuns: 1 });
    expect(before?.remaining.filter((type) => type === 'image')).toHaveLength(2);
    expect(after).toMatchObject({ failed: [], remaining: before?.remaining });
  });
});
