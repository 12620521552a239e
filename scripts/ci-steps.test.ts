import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';

let logs: string;
beforeEach(() => {
  logs = mkdtempSync(join(tmpdir(), 'ci-steps-'));
  return () => rmSync(logs, { recursive: true });
});

function runSteps(steps: string, { commit = 'abc', seed = '1', start = 'resume_run' } = {}) {
  const script = `. .ci/steps.sh; describe_checkout() { echo ${commit}; }; ${start}; ${steps}; finish`;
  const env = { ...process.env, CI_LOG_DIR: logs, TMPDIR: logs, TEST_TIER: 'nightly', TEST_SEED: seed };
  return spawnSync('bash', ['-c', script], { env, encoding: 'utf8' });
}

const waitForNoSteps = () =>
  expect.poll(() => runSteps('running_steps; exit', { start: ':' }).stdout, { timeout: 240_000 }).toBe('');

// The steps need GNU coreutils.
it.runIf(process.platform === 'linux')('reports a step that exceeds its budget, and does not fail it', () => {
  // A negative budget is exceeded without any waiting.
  const { status, stdout } = runSteps('step a -1 true; step b 60 true');
  expect(status).toBe(0);
  expect(stdout).toMatch(/\na +\d+ +-60 +1 +0 {2}over budget\nb +\d+ +3600 +1 +0\n/);
});

describe.runIf(process.platform === 'linux')('a second run in a log directory', () => {
  it('skips the passed steps, and runs the interrupted one', async () => {
    runSteps('step a 5 echo Tests 7 passed; step b 5 bash -c "kill $$; exec sleep 300"');
    await waitForNoSteps();
    const { stdout } = runSteps('step a 5 false; step b 5 echo Tests 2 passed');
    expect(stdout).toMatch(/\n9 passed, 0 failed\n$/);
    expect(stdout).toContain('Repeated: b (interrupted)\n');
  });

  it('reports a step that failed before, and keeps its log', () => {
    expect(runSteps('step a 5 bash -c "echo broken; false"').status).toBe(1);
    expect(runSteps('step a 5 true').stdout).toContain('Repeated: a (failed)\n');
    expect(readFileSync(join(logs, 'a.earlier.log'), 'utf8')).toBe('broken\n');
  });

  it.each([
    [{}, { commit: 'def' }],
    [{}, { seed: '2' }],
    [{ commit: 'abc-dirty' }, { commit: 'abc-dirty' }],
  ])('does not resume %j as %j', (first, second) => {
    runSteps('step a 5 true', first);
    expect(runSteps('step a 5 true', second)).toMatchObject({
      status: 2,
      stderr: expect.stringContaining('CI_LOG_DIR'),
    });
  });

  it('does not resume a run during which the checkout changed', () => {
    runSteps('describe_checkout() { echo def; }; step a 5 true');
    expect(readFileSync(join(logs, 'run'), 'utf8')).toMatch(/^abc-dirty /);
    expect(runSteps('step a 5 true').status).toBe(2);
  });

  it('does not resume while a step of a killed run is active', async () => {
    runSteps('step a 5 bash -c "kill -9 $$; exec sleep 300"');
    process.kill(Number(/kill (\d+)/.exec(runSteps('step a 5 true').stderr)?.[1]));
    await waitForNoSteps();
    expect(runSteps('step a 5 true').status).toBe(0);
  });

  it('does not continue the gate as a nightly run', () => {
    writeFileSync(join(logs, 'run'), 'abc gate 1\n');
    const env = { ...process.env, CI_LOG_DIR: logs, TMPDIR: logs, TEST_TIER: '' };
    expect(spawnSync('bash', ['.ci/nightly'], { env, encoding: 'utf8' })).toMatchObject({
      status: 2,
      stderr: expect.stringContaining("the tier 'gate'"),
    });
  });

  it('lists the steps if a name selects none, and starts no run', () => {
    const env = { ...process.env, CI_LOG_DIR: logs, TMPDIR: logs, TEST_TIER: 'nightly', TEST_SEED: '1' };
    expect(spawnSync('bash', ['.ci/nightly', 'ha-sim', 'ha-e2'], { env, encoding: 'utf8' })).toMatchObject({
      status: 2,
      stdout: '',
      stderr: expect.stringMatching(/matches 'ha-e2'[^]*\nha-e2e-ha-ovn\n/),
    });
  });

  it('runs every step of the gate again', () => {
    runSteps('step a 5 true', { start: 'start_run' });
    expect(runSteps('step a 5 false', { start: 'start_run' }).stdout).toMatch(/\n0 passed, 1 failed\n$/);
  });
});
