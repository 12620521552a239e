import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { listOutages } from '../support/runs.ts';
import { Builtin } from '../../src/kube/object.ts';
import { Label } from '../../src/machines/engine/annotations.ts';
import type { CustomResourceStatus } from '../../src/machines/engine/status/stored-status.ts';
import { valueAtPath, ScenarioContext } from '../scenarios/harness.ts';
import { conditionOf } from '../support/test-cluster.ts';
import { runKubectlPlugin } from '../support/plugin.ts';
import { startApiServerHarness } from './harness.ts';
import { kubectl } from './kubectl.ts';
import { testClusterEnv } from './operator.ts';

interface PodFault {
  readonly kind: string;
  readonly reason: string;
  /** Returns the strings that the outage message must include, in addition to the name of the Pod. */
  readonly messageParts: (node: string) => readonly string[];
  /** The Pod annotations that inject the fault. */
  readonly annotations: Readonly<Record<string, string>>;
  /** If true, the test deletes the Pod after it injects the fault. */
  readonly isDeleted?: boolean;
}

const podFaults: Readonly<Record<string, PodFault>> = {
  'fails its readiness probe': {
    kind: 'MariaDB',
    reason: 'Degraded',
    messageParts: (node) => [node],
    annotations: { 'sim/never-ready': 'true' },
  },
  'keeps crashing': {
    kind: 'Memcached',
    reason: 'CrashLoopBackOff',
    messageParts: () => ['173', 'no room'],
    annotations: { 'sim/crash': 'true', 'sim/exit-code': '173', 'sim/log': 'no room' },
  },
  'is stuck terminating': {
    kind: 'RabbitMQ',
    reason: 'PodStuckTerminating',
    messageParts: (node) => [node],
    annotations: { 'sim/never-ready': 'true', 'sim/stop-delay': '10m' },
    isDeleted: true,
  },
};

let harness: Awaited<ReturnType<typeof startApiServerHarness>>;
beforeAll(async () => void (harness = await startApiServerHarness()));
afterAll(() => harness.end());

describe('for a resource that was Ready, a Pod that', () => {
  it.concurrent.each(Object.entries(podFaults))(
    '%s is reported by kubectl, the plugin and Events, and its outage has a start and end time',
    async (_, { kind, reason, messageParts, annotations, isDeleted = false }) => {
      const { namespace } = new ScenarioContext(harness, await harness.createNamespace());
      const scene = new ScenarioContext(harness, namespace);
      await scene.create(kind, 'one', { spec: {} });
      await scene.waitForReady(kind, 'one');
      const [pod] = await scene.list('Pod', `${Label.instance}=one`);
      const ref = { namespace, name: pod?.metadata.name ?? '' };
      const status = async () => (await scene.getOrThrow(kind, 'one'))['status'] as CustomResourceStatus;
      const getOutage = async () => listOutages(await scene.getOrThrow(kind, 'one')).at(-1);
      const openstack = (...args: string[]) => runKubectlPlugin(testClusterEnv('KUBECONFIG'), ...args, '-n', namespace);

      const faultStartMs = Date.now();
      await harness.client.mergePatch(Builtin.Pod, ref, { metadata: { annotations } });
      const isReady = async () => conditionOf(await scene.getOrThrow('Pod', ref.name), 'Ready')?.status === 'True';
      await scene.waitFor('the Pod is not ready', async () => !(await isReady()));
      if (isDeleted) kubectl('-n', namespace, 'delete', 'pod', ref.name, '--grace-period=1', '--wait=false');
      await scene.waitFor('an outage with this reason is recorded', async () => (await getOutage())?.reason === reason);
      expect(await status()).toMatchObject({ state: 'Degraded', cause: { kind: 'Pod', name: ref.name, reason } });
      const events = (): string =>
        kubectl('-n', namespace, 'get', 'events', '-o', 'custom-columns=:type,:note,:message');
      const channels = {
        get: kubectl('-n', namespace, 'get', kind, 'one'),
        status: await openstack('status', '-o', 'wide'),
        why: await openstack('why'),
        Event: events(),
      };
      for (const [channel, text] of Object.entries(channels)) {
        expect(text, channel).toContain(`Pod/${ref.name}`);
        for (const part of messageParts(String(valueAtPath(pod, 'spec.nodeName'))))
          expect(text, channel).toContain(part);
      }

      const faultEndMs = Date.now();
      const clearedAnnotations = Object.fromEntries(Object.keys(annotations).map((name) => [name, null]));
      await harness.client.mergePatch(Builtin.Pod, ref, { metadata: { annotations: clearedAnnotations } });
      await scene.waitForReady(kind, 'one');
      const outage = await getOutage();
      expect(outage).toMatchObject({ kind: 'Pod', name: ref.name, reason });
      const row = new RegExp(`^(\\S+Z) +(\\S+Z) .* Outage .*Pod/${ref.name}`, 'm');
      const [, runStart, runEnd] = row.exec(await openstack('history', '-o', 'wide')) ?? [];
      // Compare the times in whole seconds, which is the precision of Kubernetes timestamps.
      const timestamps = [
        faultStartMs,
        outage?.startTime,
        runStart,
        faultEndMs,
        outage?.endTime,
        runEnd,
        Date.now(),
      ].map((time = '') => Math.floor(new Date(time).getTime() / 1000));
      expect(timestamps).not.toContain(Number.NaN);
      expect(timestamps).toEqual(timestamps.toSorted((a, b) => a - b));
      await scene.waitFor('an Event reports the recovery', async () =>
        (await scene.list('Event')).some(
          (event) => event['reason'] === 'Ready' && String(event['note']).includes(`Pod/${ref.name}`),
        ),
      );
    },
  );
});
