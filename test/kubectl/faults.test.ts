import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { isGate } from '../support/tier.ts';
import { SandboxProcess } from './sandbox.ts';

/**
 * The test cases come from the first table of docs/reference/faults.md. In that table, an object name that ends in `…`
 * is a prefix.
 */
const table = readFileSync('docs/reference/faults.md', 'utf8');
const reportedFaults = [...table.matchAll(/^\| `([^`]+)` +\| (\w+) +\| `(\w+)` +\| `([^`…]+)…?` +\|(.*)\|$/gm)].map(
  ([, fault = '', kind = '', reason = '', object = '', data = '']) => ({
    fault,
    kind,
    reason,
    object,
    data: data.replaceAll('`', '').trim(),
  }),
);
const toleratedFaults = [...table.matchAll(/^\| (`[^|]*`) +\| [^|]* +\|$/gm)].flatMap(([, cell = '']) =>
  [...cell.matchAll(/`([^`]+)`/g)].map(([, fault = '']) => fault),
);
// These faults start a paragraph or a list item instead of a table row. They need other resources, so they have their own tests.
const otherFaults = [...table.matchAll(/^(?:- )?`([\w-]+)(?::[A-Z]+`|`:)/gm)].map(([, fault = '']) => fault);

// The two faults that the `gate` test tier runs. One is set by a flag, and the other over HTTP. Only the nightly tier
// runs all faults, because each needs its own sandbox process.
const sample = new Set(['image-missing:api', 'node-lost:sandbox-node']);
const isSelected = (fault: string): boolean => !isGate || sample.has(fault);

it('documents every fault that the sandbox supports', async () => {
  const sandbox = await SandboxProcess.start();
  try {
    const { known } = (await (await fetch(`${sandbox.url}/sandbox/faults`)).json()) as { known: object };
    const documented = [...reportedFaults.map(({ fault }) => fault), ...toleratedFaults, ...otherFaults].map(
      (fault) => fault.split(':')[0],
    );
    expect(new Set(documented)).toEqual(new Set(Object.keys(known)));
  } finally {
    await sandbox.stop();
  }
});

it.concurrent.each(reportedFaults.filter(({ fault }) => isSelected(fault)))(
  '$fault is reported, and the resource recovers when it is removed',
  async ({ fault, kind, reason, object, data }) => {
    const needsRunningPods = /^(volume|node)/.test(fault);
    // Slow Jobs complete without intervention. At the usual test speed, they can finish before kubectl observes them.
    const speedArgs = fault.startsWith('slow') ? ['--speed', '1'] : [];
    const sandbox = await SandboxProcess.start(...speedArgs, ...(needsRunningPods ? [] : ['--fault', fault]));
    try {
      if (needsRunningPods) {
        await sandbox.waitForAllReady();
        await sandbox.sendFaultRequest('PUT', fault);
      }
      const name = `${kind.toLowerCase()}/${kind.toLowerCase()}`;
      const waitingFor = async (): Promise<string> =>
        sandbox.kubectl('get', name, '-o', 'jsonpath={.status.waitingFor}');
      const cause = 'jsonpath={.status.cause.reason} {.status.cause.kind}/{.status.cause.name} {.status.waitingFor}';
      await sandbox.waitFor(`${kind} reports ${reason} for ${object}`, async () => {
        const output = await sandbox.kubectl('get', name, '-o', cause);
        return output.startsWith(`${reason} ${object}`) && output.includes(data);
      });
      // Wait until `kubectl get` shows the resource's status message. The message changes over time, so each attempt
      // reads it again.
      await sandbox.waitFor('kubectl get shows the same message', async () => {
        const message = await waitingFor();
        return message !== '' && (await sandbox.kubectl('get', 'openstack')).includes(message.slice(0, 60));
      });
      expect(await sandbox.kubectl('describe', name)).toContain(`Waiting For:`);
      const uidsBefore = new Map(await succeededJobs(sandbox));
      await sandbox.sendFaultRequest('DELETE', fault);
      await sandbox.waitForAllReady();
      // Jobs that had already succeeded must not be recreated.
      for (const [job, uid] of await succeededJobs(sandbox))
        if (uidsBefore.has(job)) expect(uid, job).toBe(uidsBefore.get(job));
    } finally {
      expect(await sandbox.stop()).toBe(0);
    }
  },
);

it.concurrent.each(toleratedFaults.filter(isSelected))('%s is tolerated', async (fault) => {
  const sandbox = await SandboxProcess.start('--fault', fault);
  try {
    const deadline = Date.now() + 20_000;
    await sandbox.waitFor(
      'the operator has run with the fault for a while',
      async () => Date.now() > deadline || (await sandbox.isAllReady()),
    );
    await sandbox.sendFaultRequest('DELETE', fault);
    await sandbox.waitForAllReady();
  } finally {
    await sandbox.stop();
  }
});

/** Returns the name and UID of each Job that has succeeded. */
async function succeededJobs(sandbox: SandboxProcess): Promise<[string, string][]> {
  const path = '{range .items[?(@.status.succeeded==1)]}{.metadata.name} {.metadata.uid}{"\\n"}{end}';
  const lines = (await sandbox.kubectl('get', 'jobs', '-o', `jsonpath=${path}`)).trim().split('\n');
  return lines.filter((line) => line !== '').map((line) => line.split(' ') as [string, string]);
}
