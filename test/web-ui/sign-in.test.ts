import type { Locator } from 'playwright-core';
import { expect, it, onTestFinished } from 'vitest';
import { allowAllAuthorizer, getBearerToken, type RequestAuthenticator } from '../../src/tools/web/access/access.ts';
import { HttpProblemError } from '../../src/tools/web/api/problem.ts';
import {
  findAccessibilityViolations,
  fakeViewWithMemcacheds,
  openBrowser,
  openMonitoredPage,
  serveWebUi,
  unavailableDryRun,
} from './harness.ts';

const access: RequestAuthenticator = (request) =>
  getBearerToken(request) === 'good'
    ? Promise.resolve(allowAllAuthorizer)
    : Promise.reject(new HttpProblemError(401, 'Who are you?', 'invalid token'));

it('signs in and out through the forms with the Origin header that a browser sends', async () => {
  const browser = await openBrowser();
  const { http, pages } = await serveWebUi(fakeViewWithMemcacheds(3), 0, 'e', access, unavailableDryRun, true);
  onTestFinished(async () => {
    await browser.close();
    pages.close();
    await http.close(0);
  });
  const { page } = await openMonitoredPage(browser);
  const signIn = page.locator('form[action="/sign-in"]');
  const signOut = page.locator('form[action="/sign-out"]');
  const token = signIn.getByLabel(/\S/);
  const submit = async (form: Locator): Promise<string> => {
    await Promise.all([page.waitForEvent('load'), form.getByRole('button').click()]);
    return page.locator('main').innerText();
  };
  await page.goto(http.url);
  await token.fill('bad');
  expect(await submit(signIn)).toContain('invalid token');
  expect(await findAccessibilityViolations(page)).toEqual([]);
  expect(await signOut.count()).toBe(0);
  await token.fill('good');
  expect(await submit(signIn)).toContain('cache-00000');
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await submit(signOut);
  await page.goto(http.url);
  expect(page.url()).toBe(`${http.url}/sign-in`);
});
