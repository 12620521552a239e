// @module-tag data-safety
import { randomUUID } from 'node:crypto';
import { afterAll, describe, expect, it } from 'vitest';
import type { KubeObject } from '../../../src/kube/object.ts';
import {
  waitForCondition,
  installOperator,
  createRestrictedNamespace,
  runSqlAsRoot,
  tagImage,
  untagImage,
} from '../support/cluster.ts';
import { useDeploymentFixture } from '../support/fixture.ts';
import { applyObject, getObject, kubectl, kubectlTimeoutFlag, listObjects, waitFor } from '../support/kubectl.ts';
import { runOpenStackScript, keystoneImage, issueAdminToken } from '../support/openstack.ts';

const namespace = 'reverted-changes';
const keystone = 'keystone/keystone';
const [firstPassword, secondPassword] = ['the-first-password', 'the-second-password'];

useDeploymentFixture([namespace], async () => {
  await installOperator();
  await createRestrictedNamespace(namespace);
  await applyPasswordSecret(firstPassword);
  const apiVersion = 'openstack.k8s.io/v1alpha1';
  const database = { secretName: 'mine' };
  await kubectl(['apply', '-n', namespace, '-f', 'samples/mariadb.yaml', '-f', 'samples/memcached.yaml']);
  await applyObject({
    apiVersion,
    kind: 'Keystone',
    metadata: { name: 'keystone', namespace },
    spec: { database },
  });
  await waitForCondition(namespace, keystone, 'Ready');
});
afterAll(() => kubectl(['delete', 'namespace', namespace, kubectlTimeoutFlag(120)]));

describe('A change that is reverted before it completes', () => {
  it('starts with the user-provided database password', async () => {
    expect([await isPasswordAccepted(firstPassword), await isPasswordAccepted(secondPassword)]).toEqual([true, false]);
  });

  it('never runs an image that was reverted while it could not be pulled, even if it becomes available later', async () => {
    const image = `${keystoneImage}-${randomUUID().slice(0, 8)}`;
    const pods = await listApiPodUids();
    await setImage(image);
    await waitFor('a Pod to wait for the image', 60, async () =>
      (await listObjects(namespace, 'pods', ...componentSelector('image-check'))).some(
        (pod) => firstContainerImage(pod['spec']) === image && isWaitingForImage(pod),
      ),
    );
    await setImage(null);
    await waitFor(
      'all references to the image to be removed',
      60,
      async () => (await findObjectsUsingImage(image)).length === 0,
    );
    await waitForCondition(namespace, keystone, 'Ready');
    tagImage(keystoneImage, image);
    try {
      expect(await runOpenStackScript(namespace, 'openstack token issue', { image })).toMatchObject({ ok: true });
      expect(await findObjectsUsingImage(image)).toEqual([]);
      expect(await findPodsThatPulled(image)).toEqual([]);
    } finally {
      untagImage(image);
    }
    for (const [type, name] of [
      ['job', 'keystone-db-sync'],
      ['deployment', 'keystone-api'],
    ] as const)
      expect(firstContainerImage(podSpecOf(await getObject(namespace, type, name)))).toBe(keystoneImage);
    expect(await listApiPodUids()).toEqual(pods);
    expect(await issueAdminToken(namespace)).toMatch(/^gAAAA/);
  });

  it('accepts only the first password when a change to a second one is reverted while its Job runs', async () => {
    const before = await getDbCreateJobUid();
    const unlockDatabase = await lockDatabase();
    await applyPasswordSecret(secondPassword);
    const secondJobUid = await waitFor('the Job that sets the second password to run', 60, async () => {
      const uid = await getDbCreateJobUid();
      const pods = await listObjects(namespace, 'pods', ...componentSelector('db-create'));
      return uid !== before && pods.length === 1 && phaseOf(pods[0]) === 'Running' && uid;
    });
    await applyPasswordSecret(firstPassword);
    await waitFor('Keystone to wait for that Job to finish', 60, async () => {
      const output = await kubectl(['get', '-n', namespace, keystone, '-o', 'jsonpath={.status.conditions}']);
      return output.includes('"OldRunActive"');
    });
    expect(await getDbCreateJobUid()).toBe(secondJobUid);
    await unlockDatabase();
    await waitForCondition(namespace, keystone, 'Ready');
    expect([await isPasswordAccepted(firstPassword), await isPasswordAccepted(secondPassword)]).toEqual([true, false]);
    expect([before, secondJobUid]).not.toContain(await getDbCreateJobUid());
    expect(await issueAdminToken(namespace)).toMatch(/^gAAAA/);
  });
});

/** Creates or updates the user-provided Secret that holds the database password. */
function applyPasswordSecret(password: string): Promise<string> {
  return applyObject({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'mine', namespace },
    stringData: { password },
  });
}

function setImage(image: string | null): Promise<string> {
  return kubectl(['patch', '-n', namespace, keystone, '--type=merge', '-p', JSON.stringify({ spec: { image } })]);
}

/** Returns true if Keystone's database user can log in with this password through the Service. */
async function isPasswordAccepted(password: string): Promise<boolean> {
  const client = ['mariadb', '--no-defaults', '--protocol=tcp', `--host=mariadb.${namespace}.svc`, '--user=keystone'];
  try {
    const args = [`--password=${password}`, 'keystone', '--execute=SELECT 1'];
    await kubectl(['exec', '-n', namespace, 'mariadb-0', '--', ...client, ...args]);
    return true;
  } catch (error) {
    if (String(error).includes('Access denied for user')) return false;
    throw error;
  }
}

/** Blocks all writes to the database until the returned function is called. */
async function lockDatabase(): Promise<() => Promise<void>> {
  const lockSession = runAsRoot('FLUSH TABLES WITH READ LOCK; SELECT SLEEP(600)').catch(String);
  const id = await waitFor('the database to be locked', 20, async () => {
    const output = await runAsRoot("SELECT ID FROM information_schema.PROCESSLIST WHERE INFO = 'SELECT SLEEP(600)'");
    return /\d+/.exec(output)?.[0];
  });
  return async () => {
    await runAsRoot(`KILL ${id}`);
    await lockSession;
  };
}

const runAsRoot = (statements: string): Promise<string> => runSqlAsRoot(namespace, 'mariadb-0', statements);

async function getDbCreateJobUid(): Promise<string | undefined> {
  return (await getObject(namespace, 'job', 'keystone-db-create'))?.metadata.uid;
}

function componentSelector(name: string): string[] {
  return ['-l', `app.kubernetes.io/name=keystone,app.kubernetes.io/component=${name}`];
}

async function listApiPodUids(): Promise<(string | undefined)[]> {
  return (await listObjects(namespace, 'pods', ...componentSelector('api'))).map(({ metadata }) => metadata.uid);
}

/** Returns the Keystone Pods and workloads whose spec references the image, as `Kind/name`. */
async function findObjectsUsingImage(image: string): Promise<string[]> {
  const all = await listObjects(
    namespace,
    'pods,jobs,deployments,replicasets',
    '-l',
    'app.kubernetes.io/name=keystone',
  );
  return all
    .filter((object) => JSON.stringify(object['spec']).includes(`"${image}"`))
    .map(({ kind, metadata }) => `${kind}/${metadata.name}`);
}

/** Returns the Pods that pulled the image, according to their Events. Excludes the test's client Pods. */
async function findPodsThatPulled(image: string): Promise<string[]> {
  const events = (await listObjects(namespace, 'events')) as unknown as {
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

function firstContainerImage(spec: unknown): string | undefined {
  return (spec as { containers: { image: string }[] } | undefined)?.containers[0]?.image;
}

function podSpecOf(workload: KubeObject | undefined): unknown {
  return (workload?.['spec'] as { template: { spec: object } } | undefined)?.template.spec;
}
