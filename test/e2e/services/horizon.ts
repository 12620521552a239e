import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Page, Response } from 'playwright-core';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { toolCacheDir } from '../../support/tools.ts';
import { api, cloudName, namespace } from '../guest/cloud.ts';
import { readSecretData, waitForCondition } from '../support/cluster.ts';
import { getObject, kubectl, kubectlTimeoutFlag, listObjects, readClusterInfo, waitFor } from '../support/kubectl.ts';
import { dashboardUrl, ensureHorizon, horizonName, openPage, signIn, signOut } from './browser.ts';
import { patchCloud } from './cloud.ts';

const deployment = `deployment/${horizonName}-web`;
const listPods = async () =>
  (await listObjects(namespace, 'pods', '-l', `app.kubernetes.io/instance=${horizonName}`))
    .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
    .map(({ metadata }) => metadata.name);

/** Saves a screenshot for a manual review. */
const saveScreenshot = (page: Page, name: string) =>
  page.screenshot({ path: join(toolCacheDir, 'screenshots', `horizon-${name}.png`) });

async function openAsAdmin(): Promise<Page> {
  const page = await openPage();
  const { password = '' } = await readSecretData(namespace, `${cloudName}-keystone-admin-password`);
  await signIn(page, 'admin', password);
  return page;
}

/** Makes a change, and waits until all Pods have been replaced and the old ones have terminated. */
async function replacePods(change: () => Promise<unknown>): Promise<void> {
  const old = await listPods();
  await change();
  await kubectl(['wait', '-n', namespace, '--for=delete', ...old.map((pod) => `pod/${pod}`), kubectlTimeoutFlag(420)]);
  await kubectl(['rollout', 'status', '-n', namespace, deployment, kubectlTimeoutFlag(420)]);
}

async function isSignedIn(page: Page): Promise<boolean> {
  const response = await page.goto(`${dashboardUrl}/project/api_access/`);
  expect(response?.status()).toBe(200);
  return !page.url().includes('/auth/login/');
}

async function launchInstance(page: Page, name: string): Promise<void> {
  await page.goto(`${dashboardUrl}/project/instances/`);
  await page.getByRole('link', { name: 'Launch Instance' }).click();
  const dialog = page.locator('.modal-dialog');
  const openStep = (title: string) =>
    dialog.locator('.nav-pills a', { hasText: new RegExp(`^\\s*${title}\\b`) }).click();
  const allocate = (text: string) =>
    dialog.locator('.transfer-available tr:visible', { hasText: text }).locator('.fa-arrow-up').click();
  await dialog.locator('#name').fill(name);
  await openStep('Source');
  await dialog.locator('label#vol-create', { hasText: 'No' }).click();
  await allocate('guest');
  await openStep('Flavor');
  await allocate('tiny');
  await openStep('Networks');
  // Horizon selects the network if the project has only one.
  if ((await dialog.locator('.transfer-allocated tr:visible', { hasText: 'private' }).count()) === 0)
    await allocate('private');
  await saveScreenshot(page, 'launch');
  await dialog.getByRole('button', { name: 'Launch Instance' }).click();
}

describe('Horizon', () => {
  beforeAll(ensureHorizon);

  it('launches an instance, shows its console, keeps the session when a replica is killed, and signs out', async () => {
    const page = await openAsAdmin();
    const failures: string[] = [];
    const recordFailure = (response: Response) => {
      // Horizon fails to list metadata definitions if there are none, which is the case for volumes.
      if (/metadefs.*OS::Cinder::Volume/.test(response.url())) return;
      const isMissingFile = response.status() === 404 && response.url().startsWith(`${dashboardUrl}/static/`);
      if (response.status() >= 500 || isMissingFile) failures.push(`${response.status()} ${response.url()}`);
    };
    page.on('response', recordFailure);
    const name = 'from-dashboard';
    const findServers = async () =>
      (await api<{ servers: { id: string; status: string }[] }>('compute', 'GET', `/servers/detail?name=${name}`))
        .servers;
    onTestFinished(async () => {
      for (const { id } of await findServers()) await api('compute', 'DELETE', `/servers/${id}`);
    });
    await launchInstance(page, name);
    const findActive = async () => (await findServers()).find(({ status }) => status === 'ACTIVE');
    const { id } = await waitFor('the instance to become ACTIVE', 240, findActive, 2000);

    await page.goto(`${dashboardUrl}/project/instances/${id}/?tab=instance_details__console`);
    await page
      .frameLocator('#console_embed')
      .getByText(/^Connected to QEMU/)
      .waitFor();
    await saveScreenshot(page, 'console');
    expect(failures).toEqual([]);
    page.off('response', recordFailure);

    // Kill each replica in turn, so that the one that handled the sign-in is among them.
    const pods = await listPods();
    expect(pods).toHaveLength(2);
    for (const pod of pods) {
      await kubectl(['delete', 'pod', '-n', namespace, pod, '--grace-period=1']);
      expect(await isSignedIn(page)).toBe(true);
      await kubectl(['rollout', 'status', '-n', namespace, deployment, kubectlTimeoutFlag(420)]);
    }

    await signOut(page);
    await saveScreenshot(page, 'signed-out');
    expect(await isSignedIn(page)).toBe(false);
  });

  it('shows the panels of Cinder and Heat', async () => {
    if ((await getObject(namespace, 'heat', `${cloudName}-heat`)) === undefined)
      await replacePods(() => patchCloud({ heat: {} }));
    await waitForCondition(namespace, `heat/${cloudName}-heat`, 'Ready', 420);
    const page = await openAsAdmin();
    for (const panel of ['volumes', 'stacks']) {
      expect((await page.goto(`${dashboardUrl}/project/${panel}/`))?.status()).toBe(200);
      await page.locator(`table#${panel}`).waitFor();
      expect(await page.locator('.messages .alert-danger').allInnerTexts()).toEqual([]);
      await saveScreenshot(page, panel);
    }
  });

  it('rejects a wrong password', async () => {
    await expect(signIn(await openPage(), 'admin', 'wrong')).rejects.toThrow('the sign-in failed');
  });

  it('keeps a session across a key rotation, and ends it when the keys are deleted', async () => {
    const page = await openAsAdmin();
    const request = `openstack.k8s.io/rotate=secret-keys=${Date.now()}`;
    await replacePods(() => kubectl(['annotate', '-n', namespace, `horizon/${horizonName}`, '--overwrite', request]));
    expect(await isSignedIn(page)).toBe(true);
    await replacePods(() => kubectl(['delete', 'secret', '-n', namespace, `${horizonName}-secret-keys`]));
    expect(await isSignedIn(page)).toBe(false);
  });

  it('passes the step sign-in of kubectl openstack verify', async () => {
    const args = ['src/entry/plugin.ts', 'verify', '-n', namespace, '-o', 'json'];
    const env = { ...process.env, KUBECONFIG: readClusterInfo().kubeconfig };
    const { stdout } = await promisify(execFile)(process.execPath, args, { env });
    expect(JSON.parse(stdout).items).toContainEqual(expect.objectContaining({ step: 'sign-in', ok: true }));
  });
});
