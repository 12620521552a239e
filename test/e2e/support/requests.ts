import { readFileSync } from 'node:fs';
import type { V1PodSpec } from '@kubernetes/client-node';
import { apply, get, kubectl, until } from './kubectl.ts';
import { client } from './openstack.ts';

/** What `requests.py` asks. */
export const asked = ['login', 'keystone', 'glance', 'image bytes', 'placement', 'neutron', 'nova'] as const;
/** What it makes besides, where it is told to. */
export const written = ['network', 'server'] as const;
export type Asked = (typeof asked | typeof written)[number];

interface Reply {
  /** Milliseconds, as of `Date.now()`. */
  readonly at: number;
  readonly took: number;
  readonly service: Asked;
  readonly ok: boolean;
  readonly error?: string;
}

/** When a service did not answer as it should: from the first such request to the end of the last one. */
export interface Outage {
  readonly from: number;
  readonly to: number;
  /** When the last request that failed was begun. */
  readonly last: number;
  readonly failed: number;
  readonly errors: readonly string[];
}

const pod = 'requests';
const program = readFileSync(new URL('requests.py', import.meta.url), 'utf8');

/**
 * Requests that go on until the Pod is taken away; on this node, and writes too, if so asked. One that runs already stays.
 * `patience` is how many seconds an answer may take: a busy machine is slow, which is no outage. `authority`: whom it trusts.
 */
export async function startRequests(
  namespace: string,
  keystone: string,
  {
    nodeName,
    writes = false,
    patience = 60,
    authority,
    tls,
  }: {
    readonly nodeName?: string;
    readonly writes?: boolean;
    readonly patience?: number;
    readonly authority?: string;
    /** Set if Keystone serves only TLS. */
    readonly tls?: { readonly mode: 'Required' };
  } = {},
): Promise<void> {
  const there = (await get(namespace, 'pod', pod))?.['status'] as { phase?: string } | undefined;
  if (there?.phase !== 'Running') {
    await stopRequests(namespace);
    const made = client(
      namespace,
      pod,
      ['/var/lib/kolla/venv/bin/python3', '-c', program, String(patience), ...(writes ? ['writes'] : [])],
      { keystone, ...(tls && { tls }) },
    );
    const spec = made['spec'] as V1PodSpec;
    if (authority !== undefined) spec.containers[0]?.env?.push({ name: 'AUTHORITY', value: authority });
    await apply({ ...made, spec: { ...spec, ...(nodeName === undefined ? {} : { nodeName }) } });
  }
  await answering(namespace, Date.now(), 180);
}

export async function stopRequests(namespace: string): Promise<void> {
  await kubectl(['delete', 'pod', '-n', namespace, pod, '--ignore-not-found', '--grace-period=1']);
}

/** Until each of them has had three good answers in a row, all asked for after `since`. */
export async function answering(namespace: string, since: number, seconds: number): Promise<void> {
  let waiting: readonly Asked[] = asked;
  try {
    await until(
      'every API to answer',
      seconds,
      async () => {
        const said = await replies(namespace, since).catch(() => []);
        waiting = asked.filter((service) => {
          const own = said.filter((reply) => reply.service === service).slice(-3);
          return own.length < 3 || own.some(({ ok }) => !ok);
        });
        return waiting.length === 0;
      },
      1000,
    );
  } catch (error) {
    throw new Error(`${waiting.join(', ')}: no three good answers in a row`, { cause: error });
  }
}

/** The answers to all that was asked from then on. */
export async function replies(namespace: string, since: number): Promise<Reply[]> {
  const args = ['logs', '-n', namespace, pod, `--since-time=${new Date(since).toISOString()}`];
  const lines = (await kubectl(args)).trim().split('\n');
  return lines
    .filter((line) => line.startsWith('{') && line.endsWith('}'))
    .map((line) => JSON.parse(line) as Reply)
    .map((reply) => ({ ...reply, at: reply.at * 1000, took: reply.took * 1000 }))
    .filter(({ at }) => at >= since);
}

/** Of each that failed at all, of what failed between these times. */
export function outages(said: readonly Reply[], from = 0, to = Infinity): Map<Asked, Outage> {
  const found = new Map<Asked, Outage>();
  for (const service of [...asked, ...written]) {
    const own = said.filter((reply) => reply.service === service).toSorted((a, b) => a.at - b.at);
    const failed = own.filter(({ ok, at, took }) => !ok && at + took >= from && at + took < to);
    const [first] = failed;
    if (first === undefined) continue;
    found.set(service, {
      from: first.at,
      to: Math.max(...failed.map(({ at, took }) => at + took)),
      last: failed.at(-1)?.at ?? first.at,
      failed: failed.length,
      errors: [...new Set(failed.map(({ error }) => error ?? ''))],
    });
  }
  return found;
}
