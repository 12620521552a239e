import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Builtin } from '../../src/kube/object.ts';
import { Label } from '../../src/machines/engine/annotations.ts';
import type { Status } from '../../src/machines/engine/status/stored.ts';
import { at, conditionOf, Scene } from '../scenarios/bench.ts';
import { plugin } from '../support/plugin.ts';
import { apiBench } from './api-bench.ts';
import { kubectl } from './kubectl.ts';
import { place } from './operator.ts';

interface Trouble {
  readonly kind: string;
  readonly reason: string;
  /** Data that the message must include, besides the name of the Pod. */
  readonly data: (node: string) => readonly string[];
  /** What is written on its Pod. */
  readonly annotations: Readonly<Record<string, string>>;
  /** And then it is deleted. */
  readonly isDeleted?: boolean;
}

const troubles: Readonly<Record<string, Trouble>> = {
  'does not answer': {
    kind: 'MariaDB',
    reason: 'Degraded',
    data: (node) => [node],
    annotations: { 'sim/never-ready': 'true' },
  },
  'ends again and again': {
    kind: 'Memcached',
    reason: 'CrashLoopBackOff',
    data: () => ['173', 'no room'],
    annotations: { 'sim/crash': 'true', 'sim/exit-code': '173', 'sim/log': 'no room' },
  },
  'was to go and does not': {
    kind: 'RabbitMQ',
    reason: 'PodStuckTerminating',
    data: (node) => [node],
    annotations: { 'sim/never-ready': 'true', 'sim/stop-delay': '10m' },
    isDeleted: true,
  },
};

let bench: Awaited<ReturnType<typeof apiBench>>;
beforeAll(async () => void (bench = await apiBench()));
afterAll(() => bench.end());

describe('of a resource that was Ready, a Pod that', () => {
  it.concurrent.each(Object.entries(troubles))(
    '%s is told everywhere, and afterwards from when to when',
    async (_, { kind, reason, data, annotations, isDeleted = false }) => {
      const { namespace } = new Scene(bench, await bench.namespace());
      const scene = new Scene(bench, namespace);
      await scene.create(kind, 'one', { spec: {} });
      await scene.ready(kind, 'one');
      const [pod] = await scene.list('Pod', `${Label.instance}=one`);
      const ref = { namespace, name: pod?.metadata.name ?? '' };
      const status = async () => (await scene.need(kind, 'one'))['status'] as Status;
      const openstack = (...args: string[]) => plugin(place('KUBECONFIG'), ...args, '-n', namespace);

      const begun = Date.now();
      await bench.client.mergePatch(Builtin.Pod, ref, { metadata: { annotations } });
      const isReady = async () => conditionOf(await scene.need('Pod', ref.name), 'Ready')?.status === 'True';
      await scene.until('it is not ready', async () => !(await isReady()));
      if (isDeleted) kubectl('-n', namespace, 'delete', 'pod', ref.name, '--grace-period=1', '--wait=false');
      await scene.until('an outage for this reason', async () => (await status()).outages?.at(-1)?.reason === reason);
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
        for (const part of data(String(at(pod, 'spec.nodeName')))) expect(text, channel).toContain(part);
      }

      const ended = Date.now();
      const healed = Object.fromEntries(Object.keys(annotations).map((name) => [name, null]));
      await bench.client.mergePatch(Builtin.Pod, ref, { metadata: { annotations: healed } });
      await scene.ready(kind, 'one');
      const outage = (await status()).outages?.at(-1);
      expect(outage).toMatchObject({ kind: 'Pod', name: ref.name, reason });
      // Kubernetes timestamps have whole seconds.
      const order = [
        begun,
        Date.parse(outage?.startTime ?? ''),
        ended,
        Date.parse(outage?.endTime ?? ''),
        Date.now(),
      ].map((time) => Math.floor(time / 1000));
      expect(order).not.toContain(Number.NaN);
      expect(order).toEqual(order.toSorted((a, b) => a - b));
      expect(await openstack('history', '-o', 'wide')).toMatch(
        new RegExp(`${outage?.startTime} +${outage?.endTime} .*Pod/${ref.name}`),
      );
      await scene.until('its end is an Event', async () =>
        (await scene.list('Event')).some(
          (event) => event['reason'] === 'Ready' && String(event['note']).includes(`Pod/${ref.name}`),
        ),
      );
    },
  );
});
