import { randomUUID } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import type { KubeObject } from '../../../src/kube/object.ts';
import { condition, installOperator, makeNamespace, rootSql, tagImage, untagImage } from '../support/cloud.ts';
import { useFixture } from '../support/fixture.ts';
import { apply, get, kubectl, list, until } from '../support/kubectl.ts';
import { ask, keystoneImage, token } from '../support/openstack.ts';

const cloud = 'taken-back';
const keystone = 'keystone/keystone';
const [first, second] = ['the-first-password', 'the-second-password'];

useFixture([cloud], async () => {
  await installOperator();
  await makeNamespace(cloud);
  await give(first);
  const apiVersion = 'openstack.k8s.io/v1alpha1';
  const database = { secretName: 'mine' };
  await kubectl(['apply', '-n', cloud, '-f', 'samples/mariadb.yaml', '-f', 'samples/memcached.yaml']);
  await apply({
    apiVersion,
    kind: 'Keystone',
    metadata: { name: 'keystone', namespace: cloud },
    spec: { database },
  });
  await condition(cloud, keystone, 'Ready');
});

describe('A change that is reverted before it completes', () => {
  it('comes up with the database password that its user gives', async () => {
    expect([await isLetIn(first), await isLetIn(second)]).toEqual([true, false]);
  });

  it('runs nothing of an image that could not be had when it was taken back, though it can be had later', async () => {
    const image = `${keystoneImage}-${randomUUID().slice(0, 8)}`;
    const pods = await apiPods();
    await setImage(image);
    await until('a Pod to wait for the image', 60, async () =>
      (await list(cloud, 'pods', ...component('db-sync'))).some(
        (pod) => imageIn(pod['spec']) === image && isWaitingForImage(pod),
      ),
    );
    await setImage(null);
    await until('nothing to wish for the image', 60, async () => (await wishesFor(image)).length === 0);
    await condition(cloud, keystone, 'Ready');
    tagImage(keystoneImage, image);
    try {
      expect(await ask(cloud, 'openstack token issue', { image })).toMatchObject({ ok: true });
      expect(await wishesFor(image)).toEqual([]);
      expect(await pulled(image)).toEqual([]);
    } finally {
      untagImage(image);
    }
    for (const [type, name] of [
      ['job', 'keystone-db-sync'],
      ['deployment', 'keystone-api'],
    ] as const)
      expect(imageIn(template(await get(cloud, type, name)))).toBe(keystoneImage);
    expect(await apiPods()).toEqual(pods);
    expect(await token(cloud)).toMatch(/^gAAAA/);
  });

  it('has the first password, and no other, when a second is taken back while it is being set', async () => {
    const before = await createJob();
    const letGo = await holdDatabase();
    await give(second);
    const between = await until('the Job that sets the second to run', 60, async () => {
      const uid = await createJob();
      const pods = await list(cloud, 'pods', ...component('db-create'));
      return uid !== before && pods.length === 1 && phaseOf(pods[0]) === 'Running' && uid;
    });
    await give(first);
    await until('Keystone to wait for the end of that Job', 60, async () => {
      const said = await kubectl(['get', '-n', cloud, keystone, '-o', 'jsonpath={.status.conditions}']);
      return said.includes('"OldRunActive"');
    });
    expect(await createJob()).toBe(between);
    await letGo();
    await condition(cloud, keystone, 'Ready');
    expect([await isLetIn(first), await isLetIn(second)]).toEqual([true, false]);
    expect([before, between]).not.toContain(await createJob());
    expect(await token(cloud)).toMatch(/^gAAAA/);
  });
});

/** The user's Secret with the password. */
function give(password: string): Promise<string> {
  return apply({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'mine', namespace: cloud },
    stringData: { password },
  });
}

function setImage(image: string | null): Promise<string> {
  return kubectl(['patch', '-n', cloud, keystone, '--type=merge', '-p', JSON.stringify({ spec: { image } })]);
}

/** Whether the database lets Keystone in with this password, as a client from elsewhere is. */
async function isLetIn(password: string): Promise<boolean> {
  const client = ['mariadb', '--no-defaults', '--protocol=tcp', `--host=mariadb.${cloud}.svc`, '--user=keystone'];
  try {
    const asked = [`--password=${password}`, 'keystone', '--execute=SELECT 1'];
    await kubectl(['exec', '-n', cloud, 'mariadb-0', '--', ...client, ...asked]);
    return true;
  } catch (error) {
    if (String(error).includes('Access denied for user')) return false;
    throw error;
  }
}

/** Lets nothing in the database be changed until the answer is called: who wants to, waits. */
async function holdDatabase(): Promise<() => Promise<void>> {
  const held = root('FLUSH TABLES WITH READ LOCK; SELECT SLEEP(600)').catch(String);
  const id = await until('the database to be held', 20, async () => {
    const said = await root("SELECT ID FROM information_schema.PROCESSLIST WHERE INFO = 'SELECT SLEEP(600)'");
    return /\d+/.exec(said)?.[0];
  });
  return async () => {
    await root(`KILL ${id}`);
    await held;
  };
}

const root = (statements: string): Promise<string> => rootSql(cloud, 'mariadb-0', statements);

async function createJob(): Promise<string | undefined> {
  return (await get(cloud, 'job', 'keystone-db-create'))?.metadata.uid;
}

function component(name: string): string[] {
  return ['-l', `app.kubernetes.io/name=keystone,app.kubernetes.io/component=${name}`];
}

async function apiPods(): Promise<(string | undefined)[]> {
  return (await list(cloud, 'pods', ...component('api'))).map(({ metadata }) => metadata.uid);
}

/** What of the cloud is, or would make, a Pod of this image. */
async function wishesFor(image: string): Promise<string[]> {
  const all = await list(cloud, 'pods,jobs,deployments,replicasets', '-l', 'app.kubernetes.io/name=keystone');
  return all
    .filter((each) => JSON.stringify(each['spec']).includes(`"${image}"`))
    .map(({ kind, metadata }) => `${kind}/${metadata.name}`);
}

/** The Pods of the cloud that ever had this image to run. */
async function pulled(image: string): Promise<string[]> {
  const events = (await list(cloud, 'events')) as unknown as {
    reason: string;
    message: string;
    involvedObject: { name: string };
  }[];
  return events
    .filter(({ reason, message }) => reason === 'Pulled' && message.includes(`"${image}"`))
    .map(({ involvedObject }) => involvedObject.name)
    .filter((name) => !name.startsWith('ask-'));
}

function isWaitingForImage(pod: KubeObject): boolean {
  const { containerStatuses = [] } = pod['status'] as {
    containerStatuses?: { state: { waiting?: { reason: string } } }[];
  };
  return containerStatuses.some(({ state }) => /ImagePull/.test(state.waiting?.reason ?? ''));
}

function phaseOf(pod: KubeObject | undefined): string | undefined {
  return (pod?.['status'] as { phase?: string } | undefined)?.phase;
}

function imageIn(spec: unknown): string | undefined {
  return (spec as { containers: { image: string }[] } | undefined)?.containers[0]?.image;
}

function template(workload: KubeObject | undefined): unknown {
  return (workload?.['spec'] as { template: { spec: object } } | undefined)?.template.spec;
}
