import { expect, it, onTestFinished } from 'vitest';
import { everything, tokenOf, type Access } from '../../src/web/access/access.ts';
import { Problem } from '../../src/web/api/problem.ts';
import { axe, crowd, openBrowser, pageOn, serve, untried } from './stage.ts';

const access: Access = (request) =>
  tokenOf(request) === 'good'
    ? Promise.resolve(everything)
    : Promise.reject(new Problem(401, 'Who are you?', 'nobody knows'));

it('signs in and out by its own forms, with the Origin that a browser gives them', async () => {
  const browser = await openBrowser();
  const { http, pages } = await serve(crowd(3), 0, 'e', access, untried, true);
  onTestFinished(async () => {
    await browser.close();
    pages.close();
    await http.close(0);
  });
  const { page } = await pageOn(browser);
  const press = async (name: string): Promise<string> => {
    await Promise.all([page.waitForEvent('load'), page.getByRole('button', { name }).click()]);
    return page.locator('main').innerText();
  };
  await page.goto(http.url);
  await page.getByLabel('Token').fill('bad');
  expect(await press('Sign in')).toContain('It was not taken');
  expect(await page.getByRole('button', { name: 'Sign out' }).count()).toBe(0);
  await page.getByLabel('Token').fill('good');
  expect(await press('Sign in')).toContain('cache-00000');
  expect(await axe(page)).toEqual([]);
  await press('Sign out');
  await page.goto(http.url);
  expect(page.url()).toBe(`${http.url}/sign-in`);
});
