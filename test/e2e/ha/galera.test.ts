import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, it } from 'vitest';
import { cluster, kubectl, until, within } from '../support/kubectl.ts';
import { areEqual, begin, during, grow, killServers, members, namespace, writing } from '../support/galera.ts';
import { settled } from '../support/members.ts';
import { startPlugin } from '../../support/plugin.ts';

/** What is too long for `test:node`. */

beforeAll(async () => {
  await begin();
  await writing(2);
  await grow();
});
afterAll(() => kubectl(['delete', 'namespace', namespace, within(120)]));

it('says who is cut off, that there is no majority, and for whom it waits; and comes back by itself', async () => {
  const address = await kubectl(['get', 'pod', '-n', namespace, 'm-0', '-o', 'jsonpath={.status.podIP}']);
  const wall = (change: '-I' | '-D'): void => {
    for (const end of ['-s', '-d']) execFileSync('iptables', [change, 'FORWARD', end, address, '-j', 'DROP']);
  };
  wall('-I');
  try {
    await says(/m-0.*is cut off from most of the others/s);
    await killServers('m-1', 'm-2');
    await says(/0 of 3 replicas ready.*waits for m-0: without it nobody knows who has the newest data/s);
  } finally {
    wall('-D');
  }
  await settled(namespace, 'mariadb/m', 3);
  await areEqual();
});

it('says who gets a copy', async () => {
  await kubectl(['delete', '-n', namespace, 'pvc/data-m-1', '--wait=false']);
  await kubectl(['delete', '-n', namespace, 'pod/m-1']);
  // That of a few rows is over before anybody asks.
  const signal = (name: string) => kubectl(['exec', '-n', namespace, 'm-1', '--', 'pkill', name, '-x', 'socat']);
  await until(
    'the copy to begin',
    60,
    () =>
      signal('-STOP').then(
        () => true,
        () => false,
      ),
    50,
  );
  await says(/m-1.*gets a copy of all data/s);
  await signal('-CONT');
  await settled(namespace, 'mariadb/m', 3);
});

it('has every row that was answered after all servers were killed at once, ten times', async () => {
  for (let time = 1; time <= 10; time++) await during(() => killServers(...members));
});

async function says(sentence: RegExp): Promise<void> {
  const why = async () => (await startPlugin(cluster().kubeconfig, 'why', '-n', namespace, 'mariadb/m').ended).said;
  console.log(await until(`why to say ${sentence}`, 40, () => why().then((said) => sentence.test(said) && said), 3000));
}
