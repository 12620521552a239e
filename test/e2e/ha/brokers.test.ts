import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { installOperator, makeNamespace } from '../support/cloud.ts';
import { apply, kubectl, within } from '../support/kubectl.ts';
import { clientPod, run, settled } from '../support/members.ts';

/** A cluster of brokers on one node, and what becomes of calls. */

const namespace = 'brokers';
const cluster = { clusterEnabled: true, replicas: 3, spread: 'Preferred' };

beforeAll(async () => {
  await installOperator();
  await makeNamespace(namespace);
  await write({});
  const secret = (key: string) => ({ valueFrom: { secretKeyRef: { name: 'q-credentials', key } } });
  await clientPod(namespace, [
    { name: 'USER', ...secret('username') },
    { name: 'PASSWORD', ...secret('password') },
    { name: 'TRANSPORT_URL', value: `rabbit://$(USER):$(PASSWORD)@q.${namespace}.svc:5672//` },
  ]);
  await settled(namespace, 'rabbitmq/q', 1);
});
afterAll(() => kubectl(['delete', 'namespace', namespace, within(120)]));

it('grows out of a single broker', async () => {
  await calling(2);
  await write(cluster);
  await settled(namespace, 'rabbitmq/q', 3);
  expect(await calling(3)).toMatchObject({ failed: 0 });
});

it('goes on when any one of them is killed', async () => {
  for (const broker of ['q-0', 'q-1']) {
    await during(() =>
      kubectl(['exec', '-n', namespace, broker, '--', 'pkill', '-9', 'beam.smp']).catch(() => undefined),
    );
  }
});

it('takes back a broker that has lost its volume', async () => {
  await during(async () => {
    await kubectl(['delete', '-n', namespace, 'pvc/data-q-2', '--wait=false']);
    await kubectl(['delete', '-n', namespace, 'pod/q-2']);
  });
});

it('shrinks to one, which has all queues', async () => {
  await write({ ...cluster, replicas: 1 });
  await settled(namespace, 'rabbitmq/q', 1);
  expect(await calling(3)).toMatchObject({ failed: 0 });
});

interface Called {
  readonly answered: number;
  readonly failed: number;
  readonly longest: number;
}

async function during(disturb: () => Promise<unknown>): Promise<void> {
  const [called] = await Promise.all([calling(20), pause(4000).then(disturb)]);
  console.log(`  ${expect.getState().currentTestName}: ${JSON.stringify(called)}`);
  expect(called.failed).toBe(0);
  await settled(namespace, 'rabbitmq/q', 3);
}

function calling(seconds: number): Promise<Called> {
  return run(namespace, readFileSync(new URL('calls.py', import.meta.url), 'utf8'), String(seconds));
}

function write(spec: object): Promise<string> {
  return apply({ apiVersion: 'openstack.k8s.io/v1alpha1', kind: 'RabbitMQ', metadata: { name: 'q', namespace }, spec });
}
