import type { KubeClient } from '../kube/client.ts';
import { patienceMs } from '../web/instances.ts';
import type { Cli } from './cli.ts';
import { readCloud, type Entry } from './cloud.ts';
import { homeOf, pulseOf, remedyOf } from './operator.ts';
import { silenceText, unreadText } from './text.ts';

/** All resources; those that no operator looks after are as nobody knows, and why is said. */
export async function readWithDoubt(
  client: KubeClient,
  { kinds, clock }: Cli,
  namespace: string | undefined,
): Promise<{ readonly all: readonly Entry[]; readonly doubts: string; readonly heard: string | undefined }> {
  const all = await readCloud(client, kinds, namespace, clock.now());
  // One that was just made bears no name of an operator yet.
  const isNew = ({ cr: { metadata } }: Entry): boolean =>
    clock.now() - Date.parse(metadata.creationTimestamp ?? '') < patienceMs;
  const homes = new Set(all.filter((entry) => !isNew(entry)).map(({ cr }) => homeOf(cr)));
  const pulses = new Map(
    await Promise.all([...homes].map(async (place) => [place, await pulseOf(client, clock, place)] as const)),
  );
  const doubts = await Promise.all(
    [...pulses].map(async ([place, pulse]) => {
      if (pulse.is === 'there') return '';
      if (pulse.is === 'unread') return unreadText(place);
      return silenceText(pulse, await remedyOf(client, place), clock.now());
    }),
  );
  const isSilent = ({ cr }: Entry): boolean => ['silent', 'absent'].includes(pulses.get(homeOf(cr))?.is ?? '');
  return {
    all: all.map((entry) => (isSilent(entry) ? { ...entry, summary: { ...entry.summary, health: 'unknown' } } : entry)),
    doubts: doubts.join(''),
    heard: [...pulses.values()].flatMap((pulse) => (pulse.is === 'there' ? [pulse.at] : [])).sort()[0],
  };
}
