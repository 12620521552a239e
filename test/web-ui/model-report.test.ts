import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { faultyGuestbook, runsOneVersion } from '../../examples/guestbook-bug.ts';
import { guestbook } from '../../examples/guestbook.ts';
import { Builtin } from '../../src/kube/object.ts';
import { defineKind } from '../../src/machines/engine/kind.ts';
import { openStackOperator } from '../../src/machines/openstack/operator.ts';
import { assertModel, runModelTest, type Invariant } from '../../src/testing/index.ts';
import { listWorkflows, replayWorkflow } from '../model/workflows/replay.ts';
import type { WorkflowScenario } from '../model/workflows/scenario.ts';
import { findAccessibilityViolations, openBrowser, openMonitoredPage } from './harness.ts';

const reportDir = mkdtempSync(join(tmpdir(), 'model-report-'));
let browser: Browser;
beforeAll(async () => void (browser = await openBrowser()));
afterAll(async () => {
  await browser.close();
  vi.unstubAllEnvs();
  rmSync(reportDir, { recursive: true });
});

/** Opens a report, and checks afterward that it has loaded nothing else and logged no error. */
async function withReport(file: string, check: (page: Page) => Promise<void>, options = {}): Promise<void> {
  const { page, context, pageErrors } = await openMonitoredPage(browser, options);
  const url = pathToFileURL(file).href;
  await page.goto(url);
  await check(page);
  expect(pageErrors).toEqual([`a request to ${url}`]);
  await context.close();
}

const readShown = (page: Page, selector: string) => page.locator(`${selector}:visible`).allInnerTexts();
const readCurrentStates = (page: Page) =>
  page.locator('#diagram .here:visible').evaluateAll((all) => all.map((each) => each.getAttribute('data-state')));

describe('the report of a failed model test', () => {
  const passwords = new Set<string>();
  let file = '';
  beforeAll(async () => {
    const collectPasswords: Invariant = (cluster) => {
      const password = cluster.get(Builtin.Secret, 'guestbook-password')?.data?.['password'];
      if (password !== undefined) passwords.add(password).add(atob(password));
      return true;
    };
    const error = await assertModel(faultyGuestbook, {
      specChanges: [{ version: 2 }],
      invariants: { collectPasswords, 'only one version runs': runsOneVersion },
      transitionsOnly: true,
      sample: (paths) => paths.slice(0, 16),
      reportDir,
    }).catch(String);
    file = /^Report: (.+)$/m.exec(error ?? '')?.[1] ?? '';
  });

  it('steps through the faults, states and writes up to the violated invariant', () =>
    withReport(file, async (page) => {
      expect(await page.locator('h1').innerText()).toContain('only one version runs');
      expect(await readShown(page, '#objects td')).toEqual([]);
      await page.keyboard.press('ArrowRight');
      expect(await readShown(page, '.step-details')).toEqual([
        expect.stringContaining('creates Job/guestbook-migrate'),
      ]);
      expect(await readCurrentStates(page)).toContain('Pending');

      await page.locator('.by-test button').last().click();
      expect(await readShown(page, '.fields')).toEqual(['spec.version: 1 2']);
      expect(await readCurrentStates(page)).toEqual(['Upgrade.Idle', 'Ready']);

      await page.getByRole('button', { name: 'Next step' }).click();
      const [details] = await readShown(page, '.by-operator .step-details');
      expect(details).toContain('Upgrade.Stopping → Upgrade.Migrating');
      expect(details).toContain('deletes Deployment/guestbook-server');
      expect(await readCurrentStates(page)).toEqual(['Upgrade.Migrating', 'Progressing']);

      await page.getByRole('button', { name: 'Play the path' }).click();
      await page.locator('.failure [aria-current="step"]').waitFor();
      const pods = (await readShown(page, '#objects tr')).filter((row) => row.startsWith('Pod/'));
      expect(pods).toEqual([
        expect.stringMatching(/Running.*guestbook:2/),
        expect.stringMatching(/Running.*guestbook:1/),
      ]);
      await expect(page.locator('#replay-play').getAttribute('aria-pressed')).resolves.toBe('false');
    }));

  it.each([
    { colorScheme: 'light', width: 1440 },
    { colorScheme: 'dark', width: 390 },
  ])('has no accessibility violation in the $colorScheme theme at $width pixels', ({ colorScheme, width }) =>
    withReport(
      file,
      async (page) => {
        for (const step of ['.by-test', '.by-operator:has(.tag)', '.failure']) {
          await page.locator(`${step} button`).last().click();
          expect(await findAccessibilityViolations(page)).toEqual([]);
        }
        expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(width);
      },
      { colorScheme, viewport: { width, height: 900 } },
    ),
  );

  it('does not contain the generated password', () => {
    const text = readFileSync(file, 'utf8');
    expect(passwords.size).toBeGreaterThan(0);
    expect([...passwords].filter((password) => text.includes(password))).toEqual([]);
  });
});

it('shows which transitions a passing model test has taken', async () => {
  const { reportFile = '' } = await runModelTest(guestbook, { sample: (paths) => paths.slice(0, 1), reportDir });
  await withReport(reportFile, async (page) => {
    expect(await page.locator('[data-edge="Pending>Migrated"]').getAttribute('class')).toContain('taken');
    expect(await page.locator('[data-edge="Upgrade.Idle>Upgrade.Stopping"]').getAttribute('class')).toContain(
      'blocked',
    );
    expect(await readShown(page, '#uncovered li')).toContain('Upgrade.Idle → Upgrade.Stopping');
    expect(await findAccessibilityViolations(page)).toEqual([]);
  });
});

it('shows the shortest run of a failed workflow test, and the state in which it is stuck', async () => {
  vi.stubEnv('MODEL_REPORT_DIR', reportDir);
  const upgrade = guestbook.plan.workflows![0]!;
  const kind = defineKind(
    { ...guestbook.declaration, operator: openStackOperator },
    { ...guestbook.plan, workflows: [{ ...upgrade, guards: { ...upgrade.guards, 'server stopped': () => false } }] },
  );
  const scenario: WorkflowScenario = {
    kind: 'Guestbook',
    workflow: 'Upgrade',
    title: 'upgrade',
    start: (cluster) => cluster.patch('Guestbook', { spec: { version: 2 } }),
  };
  const { problems } = await replayWorkflow(listWorkflows([kind], [scenario])[0]!, false);
  await withReport(/\(report: (.+)\)$/.exec(problems[0] ?? '')?.[1] ?? '', async (page) => {
    expect(await readShown(page, '.fields')).toEqual(['spec.version: 1 2']);
    const actions = await readShown(page, '.by-test button');
    expect(actions).toContainEqual(expect.stringContaining('upgrade'));
    expect(actions).not.toContainEqual(expect.stringContaining('Operator restart'));
    await page.locator('.failure button').click();
    expect(await readShown(page, '.step-details')).toEqual([expect.stringContaining('Does not converge')]);
    expect(await readCurrentStates(page)).toContain('Upgrade.Stopping');
  });
});
