import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'vitest';
import { condition, installOperator, makeNamespace } from '../support/cloud.ts';
import { kubectl, until, within } from '../support/kubectl.ts';
import { changed, kept, makeImage, readyAgain, sql, standing } from '../support/life.ts';
import { keepsNode } from '../support/node.ts';
import {
  asked,
  written,
  outages,
  replies,
  startRequests,
  stopRequests,
  type Asked,
  type Outage,
} from '../support/requests.ts';
import { applyControlPlane, cloud, name } from '../support/whole-cloud.ts';

/**
 * A highly available cloud on three real nodes, each as a machine of its own. Who asks it is on a fourth, with the API
 * server, which stays.
 */

export const nodes = [2, 3, 4];
/** They have one Pod, which is away until it is back. */
export const single: readonly Asked[] = ['glance', 'image bytes'];
/** So long Nova takes a lost compute for alive and sends servers there, and waits for the answer to a call. */
const lostCall = 60;
/** The failover window in seconds: how long after the loss of a process requests may fail. */
export const lostProcess = 10;
export const rows: string[] = [];

export const spec = {
  rabbitmq: { resources: { limits: { memory: '1Gi' } } },
  ovnNetwork: {},
  nova: { virtType: 'fake', computeReplicas: 2 },
};

/** `patience`: how many seconds an answer may take. */
export async function bringUp(patience: number, more: object = {}): Promise<void> {
  await makeRoom();
  await installOperator();
  await begin(patience, { ...spec, availability: 'HA', ...more });
}

export async function makeRoom(): Promise<void> {
  join(...nodes);
  await kubectl(['cordon', 'node1']);
  await makeNamespace(cloud);
}

/** A cloud, by whichever operator runs, and who asks it. */
export async function begin(patience: number, wanted: object): Promise<void> {
  const start = Date.now();
  await applyControlPlane(wanted);
  tell(`all is Ready ${seconds(start, await readyAgain(600))} s after it was applied`);
  await makeImage();
  await ask(patience);
}

export async function ask(patience: number): Promise<void> {
  await stopRequests(cloud);
  await startRequests(cloud, `${name}-keystone`, { nodeName: 'node1', writes: true, patience });
}

export async function takeDown(): Promise<void> {
  console.log(rows.join('\n'));
  await stopRequests(cloud);
  if (keepsNode) return;
  await kubectl(['uncordon', 'node1']);
  await kubectl(['delete', 'namespace', cloud, within(180)]);
}

/** Starts nodes that are off; with `--off` first: their power fails. */
export function join(...args: readonly (string | number)[]): void {
  execFileSync('bash', ['cluster/node-join.sh', ...args.map(String)], { stdio: 'inherit' });
}

export interface Loss {
  readonly what: string;
  readonly begin: () => unknown;
  /** How long it lasts, and what ends it. */
  readonly seconds?: number;
  readonly end?: () => unknown;
  /** The Pod that alone is concerned: the next loss comes as soon as that is ready. */
  readonly pod?: string;
}

/**
 * One after the other, each when all is Ready again. No request may fail that is begun more than `bound` seconds after the loss;
 * no Job runs anew, and each member has the same rows as before.
 */
export async function lose(bound: number, losses: readonly Loss[]): Promise<void> {
  const before = await standing();
  const lasting: string[] = [];
  const times: { what: string; start: number; lost: number; ready: number }[] = [];
  const first = Date.now();
  for (const { what, begin: cause, seconds: long = 0, end, pod } of losses) {
    const start = Date.now();
    await cause();
    const lost = Date.now();
    await pause(Math.max(0, start + long * 1000 - Date.now()));
    await end?.();
    if (pod !== undefined) await condition(cloud, `pod/${pod}`, 'Ready');
    const ready = pod === undefined ? await readyAgain(600) : Date.now();
    if (/mariadb|node/.test(what)) {
      const writers = await until('a session', 30, async () => (await membersWithSessions()) || false);
      expect.soft(writers, what).toBe(1);
    }
    times.push({ what, start, lost, ready });
    console.log(
      `  ${what}: ${seconds(start, ready)} s; so far: ${inWords(outages(await replies(cloud, start)), start)}`,
    );
  }
  await recovered(await readyAgain(600));
  const said = await replies(cloud, first);
  for (const [index, { what, start, lost, ready }] of times.entries()) {
    const found = outages(said, start, times[index + 1]?.start);
    for (const [service, { last }] of found) {
      const most = service === 'server' ? Math.max(bound, lostCall) : bound;
      // Nova asks Glance for the image.
      const from = service === 'server' ? Math.max(found.get('glance')?.to ?? 0, lost) : start;
      if (last - from > most * 1000 && !single.includes(service)) lasting.push(`${what}: ${service}`);
    }
    const meanwhile = said.filter(
      ({ at, ok, service }) => ok && at >= start && at < ready && !written.some((one) => one === service),
    );
    const slowest = seconds(0, Math.max(0, ...meanwhile.map(({ took }) => took)));
    tell(
      `${what}: Ready again after ${seconds(start, ready)} s; slowest answer ${slowest} s; ${inWords(found, start) || 'no request failed'}`,
    );
  }
  expect.soft(lasting).toEqual([]);
  expect(said.filter(({ error }) => error?.endsWith('are gone'))).toEqual([]);
  // A broker with another volume is told its users again.
  expect(changed(before.jobs, (await standing()).jobs).filter((job) => !job.includes('-broker-user-'))).toEqual([]);
  for (const member of [0, 1, 2]) expect(await sql(kept, member), `member ${member}`).toBe(before.data);
}

async function membersWithSessions(): Promise<number> {
  const query = `SELECT id FROM information_schema.processlist WHERE user LIKE '${name}%'`;
  return (await Promise.all([0, 1, 2].map((member) => sql(query, member)))).filter((ids) => ids !== '').length;
}

/** Until all that is asked and written has gone well once more. */
export async function recovered(since: number): Promise<void> {
  const isSo = async (): Promise<boolean> => {
    const last = new Map((await replies(cloud, since)).map(({ service, ok }) => [service, ok]));
    return [...asked, ...written].every((service) => last.get(service));
  };
  await until('every request to go well', 60, isSo, 2000);
}

/** By SIGKILL, whichever node it is on: all of them are on this machine. */
export function endProcesses(container: string): void {
  for (const pid of readdirSync('/proc').filter((entry) => /^\d+$/.test(entry))) {
    try {
      if (readFileSync(`/proc/${pid}/cgroup`, 'utf8').includes(container)) process.kill(Number(pid), 'SIGKILL');
    } catch (error) {
      if (!['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    }
  }
}

/** Of each: how many failed, and how many seconds after `start` the first and the last of them were begun. */
export function inWords(found: ReadonlyMap<Asked, Outage>, start: number): string {
  return [...found]
    .map(
      ([service, { from, last, failed, errors }]) =>
        `${service} ${seconds(start, from)}–${seconds(start, last)} s (${failed}: ${errors.join(', ')})`,
    )
    .join(', ');
}

export function tell(row: string): void {
  rows.push(row);
  console.log(row);
}

export function seconds(from: number, to: number): string {
  return ((to - from) / 1000).toFixed(0);
}
