import { expect } from 'vitest';
import { createTestCli } from './cli.ts';
import { keystoneStack, createReadyCluster, createTestCluster, type TestCluster } from './test-cluster.ts';
import { LeaderElector } from '../../src/runtime/leader-election.ts';
import type { CliEnvironment } from '../../src/tools/cli/environment.ts';
import { runCli } from '../../src/tools/cli/run.ts';
import { stableText } from './messages.ts';

/**
 * The shared state of the CLI tests: a simulated cluster, the output of the last command, and the CLI's dependencies.
 */

export let cliTestCluster: TestCluster;
export let capturedStdout: string;
export let capturedStderr: string;
export let cliUnderTest: CliEnvironment;

/** Switches to a new, empty cluster and clears the captured output. */
export async function resetCliFixture(options?: Parameters<typeof createTestCluster>[0]): Promise<void> {
  connectTo(await createTestCluster(options));
}

export function connectTo(next: TestCluster): void {
  cliTestCluster = next;
  [capturedStdout, capturedStderr] = ['', ''];
  cliUnderTest = createTestCli(
    { client: cliTestCluster.admin, clock: cliTestCluster.clock },
    (text) => void (capturedStdout += text),
    {
      connect: () => Promise.resolve({ client: cliTestCluster.admin, namespace: 'default' }),
      printError: (text) => void (capturedStderr += text),
    },
  );
}

export function overrideCliDependencies(overrides: Partial<CliEnvironment>): void {
  cliUnderTest = { ...cliUnderTest, ...overrides };
}

/** Runs a CLI command and returns its exit code. Virtual time advances only until the command finishes. */
export async function runCliCommand(...args: string[]): Promise<number> {
  [capturedStdout, capturedStderr] = ['', ''];
  let code: number | undefined;
  const exited = runCli(args, cliUnderTest).then((exitCode) => (code = exitCode));
  await cliTestCluster.clock.advanceUntil(() => code !== undefined, 600_000);
  return exited;
}

/** Starts an operator that holds the leader Lease. Returns a function that stops it. */
export async function startLeadingOperator(
  options?: Parameters<TestCluster['start']>[0],
): Promise<() => Promise<void>> {
  const { clock, random } = cliTestCluster;
  const operator = await cliTestCluster.start(options);
  const campaign = new AbortController();
  const ignore = (): void => {};
  const elector = new LeaderElector({
    client: cliTestCluster.admin,
    clock,
    random,
    namespace: 'operator',
    name: 'openstack-operator',
    identity: 'test',
    onStartedLeading: ignore,
    onStoppedLeading: ignore,
    onError: ignore,
  });
  const election = elector.run(campaign.signal);
  return async () => {
    campaign.abort();
    let hasStopped = false;
    void Promise.all([operator.stop(), election]).then(() => (hasStopped = true));
    await clock.advanceUntil(() => hasStopped, 60_000);
  };
}

/** Switches to a new cluster with a Ready Keystone and a leading operator. Returns a function that stops the operator. */
export function startCliFixtureWithKeystone(): Promise<() => Promise<void>> {
  return startCliFixture(keystoneStack);
}

/** Like `startCliFixtureWithKeystone`, for any custom resources. */
export async function startCliFixture(
  resources: Parameters<typeof createReadyCluster>[0],
): Promise<() => Promise<void>> {
  connectTo(await createReadyCluster(resources));
  const stop = await startLeadingOperator();
  await cliTestCluster.clock.advance(0);
  return stop;
}

/** Compares the output of the last command with the snapshot file of the calling test. */
export function expectOutputSnapshot(): void {
  expect(stableText(capturedStdout + capturedStderr)).toMatchSnapshot();
}
