/**
 * Records the workbench of `npm start` as docs/pictures/workbench.gif. Run it with `npx node test/web-ui/record.ts`. It
 * needs ffmpeg, and uses the same fonts as `run.ts`. Each scene has a fixed number of frames, so the length of the
 * recording does not depend on the speed of the host.
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import type { Locator } from 'playwright-core';
import { openBrowser, openMonitoredPage, waitUntil } from './harness.ts';

const file = 'docs/pictures/workbench.gif';
const maxBytes = 2_000_000;
const framesPerSecond = 2;

const browser = await openBrowser();
const viewport = { width: 1440, height: 860 };
const { page } = await openMonitoredPage(browser, { viewport, reducedMotion: 'reduce' });
const frames: Buffer[] = [];

async function hold(seconds: number): Promise<void> {
  frames.push(...Array<Buffer>(seconds * framesPerSecond).fill(await page.screenshot()));
}

/** Records until `end` is visible, and shortens that scene to at most `seconds`. */
async function recordUntil(end: Locator, seconds: number): Promise<void> {
  const scene: Buffer[] = [];
  await waitUntil(`${end.toString()} is visible`, async () => {
    const frame = await page.screenshot();
    if (scene.at(-1)?.equals(frame) !== true) scene.push(frame);
    await page.waitForTimeout(400);
    return end.first().isVisible();
  });
  const count = Math.min(scene.length, seconds * framesPerSecond);
  for (let index = 0; index < count; index++) frames.push(scene[Math.floor((index * scene.length) / count)]!);
}

/** Shows a ring around a control, because a screenshot has no mouse pointer. Then clicks the control. */
async function click(name: string, role: 'button' | 'switch' = 'button'): Promise<void> {
  const control = page.getByRole(role, { name }).first();
  const ring = await control.evaluateHandle((element) =>
    element.animate({ outline: ['3px solid #f0a81c', '3px solid #f0a81c'], outlineOffset: ['3px', '3px'] }, 1e6),
  );
  await hold(1);
  await ring.evaluate((animation) => animation.cancel());
  await control.click();
}

async function playScenes(): Promise<void> {
  const idle = page.locator('#machines[data-idle]');
  await page.locator('#machines').waitFor();
  await recordUntil(idle, 4);

  await page.getByRole('textbox', { name: 'Manifest' }).press('Control+End');
  await page.keyboard.insertText('  release: "2026.3"');
  await page.locator('.problem').waitFor();
  await hold(2);
  for (const key of ['ArrowLeft', 'Backspace', '2']) await page.keyboard.press(key);
  await page.locator('.problem').waitFor({ state: 'detached' });
  await hold(0.5);
  await page.locator('#plan .facts').waitFor();
  await hold(2);
  await click('Apply');
  await page.locator('#backup-choice').waitFor();
  await click('Back up and upgrade');
  await recordUntil(idle, 5);

  await click('Crash Keystone', 'switch');
  await page.locator('#machine-Nova-cloud-nova.waiting').waitFor();
  await hold(2.5);
  await page.getByRole('button', { name: 'Clear all faults' }).click();
  await idle.waitFor();

  await click('Site with HA and hypervisors');
  await page.waitForURL(/cloud=site/);
  await recordUntil(idle, 1.5);
  await click('Drain compute-1');
  await recordUntil(page.locator('#node-compute-1 .paused'), 4);
  await click('Lose sandbox-node-2');
  await page.locator('[data-state="Membership.MemberDown"].failed').waitFor();
  await hold(3);
}

const sandbox = spawn(process.execPath, ['scripts/start-sandbox.ts', '--quiet'], {
  stdio: ['ignore', 'pipe', 'inherit'],
});
try {
  const [output] = (await once(sandbox.stdout, 'data')) as [Buffer];
  await page.goto(/http:\S+/.exec(String(output))?.[0] ?? '');
  await playScenes();
} finally {
  await browser.close();
  sandbox.kill('SIGINT');
  await once(sandbox, 'exit');
}

const filter =
  'mpdecimate=hi=1:lo=1,split[a][b];[a]palettegen=max_colors=128[palette];[b][palette]paletteuse=dither=none';
const options = `-v error -f image2pipe -framerate ${framesPerSecond} -i - -fps_mode vfr -final_delay 300 -f gif`;
const gif = execFileSync('ffmpeg', [...options.split(' '), '-filter_complex', filter, '-'], {
  input: Buffer.concat(frames),
  maxBuffer: Infinity,
});
writeFileSync(file, gif);
if (gif.length > maxBytes) throw new Error(`${file} has ${gif.length} bytes, but must have at most ${maxBytes}`);
