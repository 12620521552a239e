import { expect } from 'vitest';
import { cliFor } from './cli.ts';
import { keystoneStack, readyCloud, testCloud, type TestCloud } from './cloud.ts';
import { LeaderElector } from '../../src/runtime/lease.ts';
import type { Cli } from '../../src/cli/cli.ts';
import { run } from '../../src/cli/run.ts';
import { stableText } from './messages.ts';

/** `kubectl openstack` before a simulated cluster, and what its last command has printed. */

export let cloud: TestCloud;
export let out: string;
export let err: string;
export let cli: Cli;

/** Another cluster, and nothing said yet. */
export async function openTerminal(options?: Parameters<typeof testCloud>[0]): Promise<void> {
  connectTo(await testCloud(options));
}

function connectTo(next: TestCloud): void {
  cloud = next;
  [out, err] = ['', ''];
  cli = cliFor({ client: cloud.admin, clock: cloud.clock }, (text) => void (out += text), {
    connect: () => Promise.resolve({ client: cloud.admin, namespace: 'default' }),
    complain: (text) => void (err += text),
  });
}

export function override(parts: Partial<Cli>): void {
  cli = { ...cli, ...parts };
}

/** Time passes only while the command waits for it. */
export async function say(...args: string[]): Promise<number> {
  [out, err] = ['', ''];
  let code: number | undefined;
  const ended = run(args, cli).then((ends) => (code = ends));
  await cloud.clock.until(() => code !== undefined, 600_000);
  return ended;
}

/** An operator with its Lease; ends when called. */
export async function lead(): Promise<() => Promise<void>> {
  const { clock, random } = cloud;
  const operator = await cloud.start();
  const campaign = new AbortController();
  const ignore = (): void => {};
  const elector = new LeaderElector({
    client: cloud.admin,
    clock,
    random,
    namespace: 'operator',
    name: 'openstack-operator',
    identity: 'test',
    onGained: ignore,
    onLost: ignore,
    onError: ignore,
  });
  const led = elector.run(campaign.signal);
  return async () => {
    campaign.abort();
    let isOver = false;
    void Promise.all([operator.stop(), led]).then(() => (isOver = true));
    await clock.until(() => isOver, 60_000);
  };
}

/** Switches to a new cluster with a Ready Keystone and a leading operator. Returns a function that stops the operator. */
export async function bringUp(): Promise<() => Promise<void>> {
  connectTo(await readyCloud(keystoneStack));
  const stop = await lead();
  await cloud.clock.advance(0);
  return stop;
}

/** Compares the output of the last command with the snapshot file of the calling test. */
export function expectWording(): void {
  expect(stableText(out + err)).toMatchSnapshot();
}
