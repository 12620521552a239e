import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'vitest';
import { installOperator, makeNamespace, rootSql } from './cloud.ts';
import { apply, kubectl } from './kubectl.ts';
import { clientPod, run, settled } from './members.ts';

/** A Galera cluster, `m`, on one node. */

export const namespace = 'galera';
export const members = [0, 1, 2].map((ordinal) => `m-${ordinal}`);

interface Written {
  readonly answered: number;
  readonly lost: number;
  readonly failed: number;
  readonly silence: number;
}

/** The operator, a server that is alone, and who writes to it. */
export async function begin(spec: object = {}): Promise<void> {
  await installOperator();
  await makeNamespace(namespace);
  await write(spec);
  await clientPod(namespace, [
    { name: 'DATABASE', value: `m.${namespace}.svc` },
    { name: 'PASSWORD', valueFrom: { secretKeyRef: { name: 'm-root-password', key: 'password' } } },
  ]);
  await settled(namespace, 'mariadb/m', 1);
}

export async function grow(spec: object = {}): Promise<void> {
  await write({ galeraEnabled: true, replicas: 3, spread: 'Preferred', ...spec });
  await settled(namespace, 'mariadb/m', 3);
}

/** Does it while rows are written, and looks at each member afterwards. */
export async function during(disturb: () => Promise<unknown>): Promise<Written> {
  const [written] = await Promise.all([writing(25), pause(4000).then(disturb)]);
  console.log(`  ${expect.getState().currentTestName}: ${JSON.stringify(written)}`);
  expect(written.lost).toBe(0);
  await settled(namespace, 'mariadb/m', 3);
  await areEqual();
  return written;
}

export function writing(seconds: number): Promise<Written> {
  return run(namespace, readFileSync(new URL('writes.py', import.meta.url), 'utf8'), String(seconds));
}

/** As when they crash: their Pods stay. */
export function killServers(...pods: readonly string[]): Promise<unknown> {
  return Promise.all(pods.map((pod) => kubectl(['exec', '-n', namespace, pod, '--', 'pkill', '-9', '-x', 'mariadbd'])));
}

export async function areEqual(): Promise<void> {
  const sum = 'SELECT COUNT(*), SUM(CRC32(CONCAT(id, worker, number))) FROM written.rows';
  const sums = await Promise.all(members.map((pod) => rootSql(namespace, pod, sum)));
  expect(new Set(sums).size, sums.join('')).toBe(1);
}

export function write(spec: object): Promise<string> {
  return apply({ apiVersion: 'openstack.k8s.io/v1alpha1', kind: 'MariaDB', metadata: { name: 'm', namespace }, spec });
}
