import { expect, it } from 'vitest';
import type { KubeEvent } from '../../kube/object.ts';
import { readImagePull } from './image-pull-events.ts';

/** An Event of the kubelet, which uses the core API. Its times have a resolution of one second. */
function kubeletEvent(reason: string, container: string, first: number, last = first, count = 1): KubeEvent {
  const [deprecatedFirstTimestamp, deprecatedLastTimestamp] = [first, last].map((s) =>
    new Date(s * 1000).toISOString(),
  );
  const event = { reason, deprecatedFirstTimestamp, deprecatedLastTimestamp, deprecatedCount: count, metadata: {} };
  return { ...event, regarding: { fieldPath: `spec.containers{${container}}` } } as unknown as KubeEvent;
}

it.each([
  ['an image that the node has', [kubeletEvent('Pulled', 'a', 1)], undefined],
  [
    'a pull that starts in the second in which another one ends',
    [kubeletEvent('Pulling', 'a', 1), kubeletEvent('Pulled', 'a', 5), kubeletEvent('Pulling', 'b', 5)],
    { container: 'b', attempts: 1, startedAt: 5000 },
  ],
  [
    'a pull within one second',
    [kubeletEvent('Pulling', 'a', 1), kubeletEvent('Pulled', 'a', 1)],
    { container: undefined, attempts: 1, startedAt: 1000, finishedAt: 1000 },
  ],
  [
    'a retry',
    [kubeletEvent('Pulling', 'a', 1, 920, 2), kubeletEvent('Failed', 'a', 900, 910, 2)],
    { container: 'a', attempts: 2, startedAt: 1000, failingSince: 900_000 },
  ],
])('reads %s', (_, events, expected) => {
  expect(readImagePull(events)).toEqual(expected);
});
