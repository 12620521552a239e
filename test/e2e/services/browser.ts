/** Drives Horizon in Chromium through the Gateway, as a user outside the cluster does. */
import { join } from 'node:path';
import { chromium, type Page } from 'playwright-core';
import { onTestFinished } from 'vitest';
import { namespace, cloudName } from '../guest/cloud.ts';
import { waitForCondition } from '../support/cluster.ts';
import { kubectl, waitFor } from '../support/kubectl.ts';
import { patchCloud, publicDomain } from './cloud.ts';
import { gatewayAddress } from '../support/gateway.ts';

export const dashboardUrl = `https://horizon.${publicDomain}`;
export const horizonName = `${cloudName}-horizon`;

/** Enables Horizon with two replicas, and waits until it is Ready with its public URL. */
export async function ensureHorizon(): Promise<void> {
  await patchCloud({ horizon: { replicas: 2 } });
  const getUrl = ['get', '-n', namespace, `horizon/${horizonName}`, '--ignore-not-found', '-o'];
  const isPublished = async () => (await kubectl([...getUrl, 'jsonpath={.status.publicEndpoint}'])) === dashboardUrl;
  await waitFor('the public URL of Horizon', 420, isPublished, 2000);
  await waitForCondition(namespace, `horizon/${horizonName}`, 'Ready', 420);
}

/**
 * Starts Chromium for the current test, and returns a page without cookies. All subdomains of the public domain resolve
 * to the Gateway. `hostRules` take precedence, such as `MAP sso.example.org 10.90.0.1:8443`. The
 * browser can reach only the address of the Gateway.
 */
export async function openPage(...hostRules: readonly string[]): Promise<Page> {
  const rules = [...hostRules, `MAP *.${publicDomain} ${gatewayAddress}`];
  const browser = await chromium.launch({
    executablePath: join(import.meta.dirname, 'chromium.sh'),
    args: [
      '--no-sandbox',
      '--disable-gpu',
      '--disable-dev-shm-usage',
      '--no-proxy-server',
      `--host-resolver-rules=${rules.join(',')}`,
    ],
  });
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ ignoreHTTPSErrors: true, viewport: { width: 1280, height: 900 } });
  page.setDefaultTimeout(120_000);
  return page;
}

/** Signs in with a password. Throws the message of the sign-in page if Horizon rejects the credentials. */
export async function signIn(page: Page, user: string, password: string, domain = 'Default'): Promise<void> {
  await page.goto(`${dashboardUrl}/auth/login/`);
  await submitPassword(page, user, password, domain);
}

/** Like `signIn`, for a browser that already shows the sign-in page. */
export async function submitPassword(page: Page, user: string, password: string, domain = 'Default'): Promise<void> {
  await page.locator('#id_username').fill(user);
  await page.locator('#id_password').fill(password);
  // With `signInDomains`, the field is a list.
  const domains = page.locator('select#id_domain');
  await ((await domains.count()) > 0 ? domains.selectOption(domain) : page.locator('#id_domain').fill(domain));
  await page.locator('#loginBtn').click();
  await waitForSession(page);
}

/** Selects single sign-on. The browser then goes to the provider. Call `waitForSession` after signing in there. */
export async function startSingleSignOn(page: Page): Promise<void> {
  await page.goto(`${dashboardUrl}/auth/login/`);
  await page.locator('#id_auth_type').selectOption({ index: 1 });
  await page.locator('#loginBtn').click();
}

/** Waits for the result of a sign-in, and returns the user and the project in the page header. Throws if it failed. */
export async function waitForSession(page: Page): Promise<{ user: string; project: string }> {
  const [user, rejection] = [page.locator('.user-menu .user-name'), page.locator('#splash .alert-danger')];
  await user.or(rejection).first().waitFor();
  if ((await user.count()) === 0) throw new Error(`the sign-in failed: ${await rejection.first().innerText()}`);
  const project = await page.locator('.context-project').first().innerText();
  return { user: (await user.first().innerText()).trim(), project: project.trim() };
}

/** Signs out through the user menu, and waits for the sign-in page. */
export async function signOut(page: Page): Promise<void> {
  await page.locator('.user-menu > a').first().click();
  await page.getByText('Sign Out').first().click();
  await page.locator('#loginBtn').waitFor();
}
