import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { isNightly } from '../support/tier.ts';
import { Sandbox } from './sandbox.ts';

/** The first table of docs/reference/faults.md. An object name that ends in `…` is a prefix. */
const table = readFileSync('docs/reference/faults.md', 'utf8');
const visible = [...table.matchAll(/^\| `([^`]+)` +\| (\w+) +\| `(\w+)` +\| `([^`…]+)…?` +\|(.*)\|$/gm)].map(
  ([, fault = '', kind = '', reason = '', object = '', data = '']) => ({
    fault,
    kind,
    reason,
    object,
    data: data.replaceAll('`', '').trim(),
  }),
);
const hidden = [...table.matchAll(/^\| (`[^|]*`) +\| [^|]* +\|$/gm)].flatMap(([, cell = '']) =>
  [...cell.matchAll(/`([^`]+)`/g)].map(([, fault = '']) => fault),
);

// Each fault needs its own sandbox process. The gate runs one fault that is set by a flag and one that is set over HTTP.
const sample = new Set(['image-missing:api', 'node-lost:sandbox-node']);
const isSelected = (fault: string): boolean => isNightly || sample.has(fault);

it('is of every fault that there is', async () => {
  const sandbox = await Sandbox.start();
  try {
    const { known } = (await (await fetch(`${sandbox.url}/sandbox/faults`)).json()) as { known: object };
    const named = [...visible.map(({ fault }) => fault), ...hidden].map((fault) => fault.split(':')[0]);
    expect(new Set(named)).toEqual(new Set(Object.keys(known)));
  } finally {
    await sandbox.stop();
  }
});

it.concurrent.each(visible.filter(({ fault }) => isSelected(fault)))(
  '$fault is seen, and heals',
  async ({ fault, kind, reason, object, data }) => {
    const isLate = /^(volume|node)/.test(fault);
    const sandbox = await Sandbox.start(...(isLate ? [] : ['--fault', fault]));
    try {
      if (isLate) {
        await sandbox.allReady();
        await sandbox.fault('PUT', fault);
      }
      const name = `${kind.toLowerCase()}/${kind.toLowerCase()}`;
      const waitsFor = async (): Promise<string> => sandbox.kubectl('get', name, '-o', 'jsonpath={.status.waitingFor}');
      const cause = 'jsonpath={.status.cause.reason} {.status.cause.kind}/{.status.cause.name} {.status.waitingFor}';
      await sandbox.until(`${kind} reports ${reason} for ${object}`, async () => {
        const seen = await sandbox.kubectl('get', name, '-o', cause);
        return seen.startsWith(`${reason} ${object}`) && seen.includes(data);
      });
      // The words change as it goes on: the list has those of the moment.
      await sandbox.until('the list says the same', async () => {
        const said = await waitsFor();
        return said !== '' && (await sandbox.kubectl('get', 'openstack')).includes(said.slice(0, 60));
      });
      expect(await sandbox.kubectl('describe', name)).toContain(`Waiting For:`);
      const times = new Map(await jobs(sandbox));
      await sandbox.fault('DELETE', fault);
      await sandbox.allReady();
      // A Job that had succeeded is the same one still.
      for (const [job, uid] of await jobs(sandbox)) if (times.has(job)) expect(uid, job).toBe(times.get(job));
    } finally {
      expect(await sandbox.stop()).toBe(0);
    }
  },
);

it.concurrent.each(hidden.filter(isSelected))('%s is worked around', async (fault) => {
  const sandbox = await Sandbox.start('--fault', fault);
  try {
    const limit = Date.now() + 20_000;
    await sandbox.until(
      'it has worked with it for a while',
      async () => Date.now() > limit || (await sandbox.isAllReady()),
    );
    await sandbox.fault('DELETE', fault);
    await sandbox.allReady();
  } finally {
    await sandbox.stop();
  }
});

/** Jobs that have succeeded, and which they are. */
async function jobs(sandbox: Sandbox): Promise<[string, string][]> {
  const path = '{range .items[?(@.status.succeeded==1)]}{.metadata.name} {.metadata.uid}{"\\n"}{end}';
  const lines = (await sandbox.kubectl('get', 'jobs', '-o', `jsonpath=${path}`)).trim().split('\n');
  return lines.filter((line) => line !== '').map((line) => line.split(' ') as [string, string]);
}
