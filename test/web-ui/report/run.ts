/** `npx node test/web-ui/report/run.ts` updates the picture of the model test report in the documentation. */
import { execFileSync } from 'node:child_process';
import { openBrowser, openMonitoredPage } from '../harness.ts';

const env = { ...process.env, BROWSER: 'true' };
const output = execFileSync(process.execPath, ['scripts/find-bug.ts'], { env, encoding: 'utf8' });
const browser = await openBrowser();
try {
  const viewport = { width: 1440, height: 790 };
  const { page } = await openMonitoredPage(browser, { viewport, deviceScaleFactor: 1.5, reducedMotion: 'reduce' });
  await page.goto(/^Report: (.+)$/m.exec(output)?.[1] ?? '');
  await page.locator('.by-operator', { hasText: 'Migrating' }).locator('button').click();
  await page.screenshot({ path: 'docs/pictures/model-report.png' });
} finally {
  await browser.close();
}
