import { readFileSync } from 'node:fs';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { allowAllAuthorizer } from '../../src/tools/web/access/access.ts';
import { everyNthInGate } from '../support/tier.ts';
import { loadMermaidBundle } from './mermaid.ts';
import {
  findAccessibilityViolations,
  findOverflowingPages,
  fakeViewWithMemcacheds,
  extractIntegers,
  openBrowser,
  openMonitoredPage,
  serveWebUi,
  WebUiHarness,
  getMachineState,
  waitUntil,
} from './harness.ts';
import { getTransitionHistory } from '../../src/machines/engine/status/run.ts';

let browser: Browser;
let harness: WebUiHarness;
const keystone = '/resources/Keystone/openstack/keystone';
const paths = [
  '/',
  '/statemachines',
  '/statemachines/Keystone',
  '/resources',
  keystone,
  `${keystone}?at=2100-01-01T00:00:00Z`,
  `${keystone}/whatif?spec=replicas:%202`,
  ...['summary', 'timeline', 'resources', 'logs', 'events', 'yaml'].map((tab) => `${keystone}/${tab}`),
  '/activity',
  '/backups',
  '/workbench',
  '/?namespace=empty',
  '/dependencies',
  '/help',
  '/nowhere',
];

beforeAll(async () => {
  browser = await openBrowser();
  harness = await WebUiHarness.open();
  await harness.deployKeystone();
});
afterAll(async () => {
  await harness.close();
  await browser.close();
});

describe.each(['light', 'dark'] as const)('%s', (colorScheme) => {
  it.each(everyNthInGate(colorScheme === 'dark' ? 4 : 1, paths))(
    '%s makes no external requests and has no CSP or accessibility violations',
    async (path) => {
      const { page, context, pageErrors } = await openMonitoredPage(browser, { colorScheme });
      await page.goto(harness.url + path);
      await page.locator('h1').waitFor();
      // Expects no browser errors, except the 404 that the browser logs for the not-found page.
      expect(pageErrors.filter((error) => !(path === '/nowhere' && error.includes('404')))).toEqual([]);
      expect(await findAccessibilityViolations(page)).toEqual([]);
      await context.close();
    },
  );
});

it('renders the overview, a state machine and a resource without JavaScript', async () => {
  const { page, context } = await openMonitoredPage(browser, { javaScriptEnabled: false });
  await page.goto(`${harness.url}/`);
  expect(extractIntegers(await page.locator('h1').textContent())).toEqual([3]);
  await page.goto(`${harness.url}/statemachines/Keystone`);
  expect(await page.locator('a[data-state="Ready"]').getAttribute('aria-label')).toMatch(/^Ready\D+1\D*$/);
  await page.goto(harness.url + keystone);
  expect(await page.locator('#message.done').innerText()).toBe(await harness.message(keystone));
  expect(await page.locator('.diagram .here').getAttribute('data-state')).toBe('Ready');
  await context.close();
});

it('draws each state once, inside the diagram bounds and with room for its text', async () => {
  const { page, context } = await openMonitoredPage(browser);
  for (const { kind } of (await harness.json<{ items: { kind: string }[] }>('/statemachines')).items) {
    await page.goto(`${harness.url}/statemachines/${kind}`);
    const found = await page.evaluate(() => {
      const svg = document.querySelector<SVGSVGElement>('svg.diagram')!;
      const { width, height } = svg.viewBox.baseVal;
      const names = [...svg.querySelectorAll('[data-state]')].map((state) => state.getAttribute('data-state'));
      const problems: string[] = names.length === new Set(names).size ? [] : ['a state is drawn twice'];
      const texts: { name: string; box: DOMRect }[] = [];
      for (const group of svg.querySelectorAll<SVGGElement>('[data-state], [data-label]')) {
        const rect = group.querySelector<SVGRectElement>('rect')!.getBBox();
        const name = group.textContent?.trim().slice(0, 60) ?? '';
        for (const text of group.querySelectorAll<SVGTextElement>('text')) {
          const box = text.getBBox();
          if (box.width > rect.width || box.x < rect.x)
            problems.push(`${name}: ${text.textContent} is ${box.width} wide in ${rect.width}`);
          texts.push({ name, box });
        }
        if (rect.x < 0 || rect.y < 0 || rect.x + rect.width > width || rect.y + rect.height > height)
          problems.push(`${name} is outside the diagram`);
      }
      texts.forEach(({ name, box: a }, index) => {
        for (const { name: other, box: b } of texts.slice(index + 1))
          if (
            a.x < b.x + b.width &&
            b.x < a.x + a.width &&
            a.y < b.y + b.height &&
            b.y < a.y + a.height &&
            name !== other
          )
            problems.push(`${name} overlaps ${other}`);
      });
      return { problems, count: names.length };
    });
    expect(found.problems, kind).toEqual([]);
    expect(found.count).toBeGreaterThan(5);
  }
  await context.close();
});

it('shows the same count in the diagram, the linked list and the API', async () => {
  const { page, context } = await openMonitoredPage(browser);
  await page.goto(`${harness.url}/statemachines/Keystone`);
  await page.locator('a[data-state="Ready"]').click();
  await page.locator('#rows').waitFor();
  expect(new URL(page.url()).search).toBe('?kind=Keystone&state=Ready');
  expect(await page.locator('#rows tr').count()).toBe(1);
  expect(extractIntegers(await page.locator('#count').innerText())).toEqual([1]);
  const { metadata } = await harness.json<{ metadata: { total: number } }>('/resources?kind=Keystone&state=Ready');
  expect(metadata.total).toBe(1);
  await context.close();
});

it('marks a recorded transition that the current state machine does not have', async () => {
  const { page, context } = await openMonitoredPage(browser);
  const unknownTransitions = page.locator('#transitions td:has(em) a');
  // Adds a transition that only an older operator version has. The current state machine does not define it.
  const admin = harness.world.client({ manager: 'kubectl' });
  await harness.apply('Memcached', 'old');
  await waitUntil('Memcached is Ready', () => getMachineState(harness.cr('Memcached', 'old')) === 'Ready');
  const transitions = [
    ...getTransitionHistory(harness.cr('Memcached', 'old')!),
    { at: '2026-01-01T00:00:00.000Z', from: 'Pending', to: 'Elsewhere', reason: 'an earlier operator version' },
  ];
  const type = harness.operator.view.kinds.find(({ declaration }) => declaration.kind === 'Memcached')!.type;
  await admin.mergePatch(
    type,
    { namespace: 'openstack', name: 'old' },
    { status: { run: { transitions } } },
    { subresource: 'status' },
  );
  await page.goto(`${harness.url}/resources/Memcached/openstack/old/timeline`);
  expect(await unknownTransitions.allTextContents()).toEqual(['Pending → Elsewhere']);
  await context.close();
});

it('writes nothing for a what-if preview', async () => {
  const { page, context } = await openMonitoredPage(browser);
  // Uses a separate cluster with its operator and controllers stopped. Any write must then come from the preview.
  const frozen = await WebUiHarness.open();
  onTestFinished(() => frozen.close());
  await frozen.deployKeystone();
  frozen.freeze();
  const before = frozen.world.api.store.version;
  await page.goto(`${frozen.url}${keystone}/whatif`);
  await page.locator('textarea').fill('image: quay.io/openstack.kolla/keystone:new');
  await page.locator('main form button').click();
  await page.getByText('Job/keystone-db-sync', { exact: false }).first().waitFor();
  expect(await page.locator('#preview').textContent()).toContain('Progressing');
  expect(frozen.world.api.store.version).toBe(before);
  await context.close();
});

it('shows the same content after a reload of the URL', async () => {
  const { page, context } = await openMonitoredPage(browser);
  for (const path of [
    '/resources?kind=Keystone&health=done',
    `${keystone}?at=2100-01-01T00:00:00Z`,
    '/statemachines/MariaDB',
  ]) {
    await page.goto(harness.url + path);
    const mainText = (): Promise<string> => page.locator('main').innerText();
    const maskTimes = (text: string): string => text.replaceAll(/\d+ (s|min)|\d\d:\d\d/g, 'then');
    await page.locator('h1').waitFor();
    const first = maskTimes(await mainText());
    await page.reload();
    expect(maskTimes(await mainText())).toBe(first);
  }
  await context.close();
});

it('supports navigation with only the keyboard', async () => {
  const { page, context } = await openMonitoredPage(browser);
  await page.goto(`${harness.url}/resources`);
  await page.keyboard.press('/');
  expect(await page.evaluate(() => document.activeElement?.id)).toBe('search');
  await page.keyboard.type('keystone');
  await page.keyboard.press('Enter');
  await page.waitForURL(/q=keystone/);
  await page.keyboard.press('?');
  await page.waitForURL(/help/);
  await page.goto(`${harness.url}/statemachines/Keystone`);
  await page.locator('a[data-state="Pending"]').focus();
  await page.keyboard.press('ArrowRight');
  expect(await page.evaluate(() => document.activeElement?.getAttribute('data-state'))).toBe('SecretsReady');
  const outline = await page.evaluate(() => getComputedStyle(document.activeElement!).outlineWidth);
  expect(outline).toBe('3px');
  await page.keyboard.press('ArrowRight');
  await page.keyboard.press('Enter');
  await page.waitForURL(/state=DBCreated/);
  await page.goto(harness.url + keystone);
  expect(await page.locator('#live').getAttribute('aria-live')).toBe('polite');
  const focused = () => page.evaluate(() => document.activeElement?.getAttribute('download'));
  await page.locator('#export summary').press('Enter');
  await page.locator('a[download$=".svg"]').focus();
  await page.keyboard.press('Tab');
  expect(await focused()).toBe('Keystone-keystone.mmd');
  await context.close();
});

it('downloads a diagram as SVG and PNG', async () => {
  const { page, context } = await openMonitoredPage(browser);
  for (const kind of ['MariaDB', 'Memcached', 'Keystone']) {
    const text = await (await fetch(`${harness.url}/api/v1/statemachines/${kind}/diagram.svg`)).text();
    expect(text).toBe(readFileSync(`visualizations/${kind.toLowerCase()}.svg`, 'utf8'));
    const parsed = await page.evaluate(
      (svg) => new DOMParser().parseFromString(svg, 'image/svg+xml').documentElement.nodeName,
      text,
    );
    expect(parsed).toBe('svg');
  }
  await page.goto(harness.url + keystone);
  await page.locator('#export summary').click();
  const [svgDownload] = await Promise.all([page.waitForEvent('download'), page.locator('a[download$=".svg"]').click()]);
  expect(svgDownload.suggestedFilename()).toBe('Keystone-keystone.svg');
  expect(readFileSync(await svgDownload.path(), 'utf8')).toMatch(/class="state done here"\s+data-state="Ready"/);
  await page.locator('#export summary').click();
  const [pngDownload] = await Promise.all([page.waitForEvent('download'), page.locator('[data-png]').click()]);
  expect(pngDownload.suggestedFilename()).toBe('Keystone-keystone.png');
  const png = readFileSync(await pngDownload.path());
  expect(png.subarray(1, 4).toString()).toBe('PNG');
  const colorCount = await page.evaluate(
    async (url) => {
      const image = new Image();
      image.src = url;
      await image.decode();
      const canvas = document.createElement('canvas');
      [canvas.width, canvas.height] = [image.width, image.height];
      const context = canvas.getContext('2d')!;
      context.drawImage(image, 0, 0);
      const { data } = context.getImageData(0, 0, image.width, image.height);
      const colors = new Set<number>();
      for (let offset = 0; offset < data.length; offset += 4)
        colors.add((data[offset]! << 16) | (data[offset + 1]! << 8) | data[offset + 2]!);
      return colors.size;
    },
    `data:image/png;base64,${png.toString('base64')}`,
  );
  expect(colorCount).toBeGreaterThan(20);
  await context.close();
});

it('exports diagrams that Mermaid can parse', async () => {
  const { page, context } = await openMonitoredPage(browser);
  await page.addScriptTag({ content: loadMermaidBundle() });
  const parseMermaid = (text: string): Promise<string> =>
    page.evaluate(async (source) => {
      const { mermaid } = globalThis as unknown as {
        mermaid: { parse: (text: string) => Promise<{ diagramType: string }> };
      };
      return mermaid.parse(source).then(
        ({ diagramType }) => diagramType,
        (failure: unknown) => String(failure),
      );
    }, text);
  expect(await parseMermaid('stateDiagram-v2\n  a --> --> b')).toContain('Parse error');
  for (const path of [
    'statemachines/MariaDB/diagram',
    'statemachines/Memcached/diagram',
    `${keystone.slice(1)}/graph`,
  ]) {
    const text = await (await fetch(`${harness.url}/api/v1/${path}.mmd`)).text();
    expect(await parseMermaid(text), path).toMatch(/^stateDiagram/);
  }
  await context.close();
});

it('hides a kind from users who lack permission to view it', async () => {
  const { page, context } = await openMonitoredPage(browser);
  harness.access = () => Promise.resolve({ ...allowAllAuthorizer, canView: (kind) => kind !== 'MariaDB' });
  try {
    for (const path of ['/', '/resources', '/dependencies', keystone]) {
      await page.goto(harness.url + path);
      expect(await page.locator('main').innerText(), path).not.toContain('MariaDB/mariadb');
    }
    expect((await page.goto(`${harness.url}/resources/MariaDB/openstack/mariadb`))?.status()).toBe(404);
  } finally {
    harness.access = () => Promise.resolve(allowAllAuthorizer);
  }
  await context.close();
});

it('escapes HTML in messages', async () => {
  const { page, context, pageErrors } = await openMonitoredPage(browser);
  const maliciousText = `<img src=x onerror="document.title='taken'">\u0007${'x'.repeat(60_000)}`;
  const admin = harness.world.client({ manager: 'kubectl' });
  const type = harness.operator.view.kinds.find(({ declaration }) => declaration.kind === 'Memcached')!.type;
  await harness.apply(
    'Memcached',
    'evil',
    {},
    { annotations: { 'openstack.k8s.io/paused': 'true', evil: maliciousText } },
  );
  await waitUntil('Memcached is Paused', () => getMachineState(harness.cr('Memcached', 'evil')) === 'Paused');
  const condition = {
    type: 'Ready',
    status: 'False',
    reason: 'X',
    message: maliciousText.slice(0, 20_000),
    lastTransitionTime: '2026-01-01T00:00:00Z',
  };
  await admin.mergePatch(
    type,
    { namespace: 'openstack', name: 'evil' },
    { status: { waitingFor: maliciousText.slice(0, 900), conditions: [condition] } },
    { subresource: 'status' },
  );
  for (const path of [
    '/',
    '/resources',
    '/resources/Memcached/openstack/evil',
    `/resources?q=${encodeURIComponent(maliciousText.slice(0, 100))}`,
  ]) {
    await page.goto(harness.url + path);
    expect(await page.locator('img').count()).toBe(0);
    expect(await page.title()).not.toBe('taken');
  }
  expect(pageErrors).toEqual([]);
  await harness.world.client({ manager: 'kubectl' }).delete(type, { namespace: 'openstack', name: 'evil' });
  await context.close();
});

it('distinguishes states by icon, label and border without relying on color', async () => {
  const { page, context } = await openMonitoredPage(browser);
  await page.goto(`${harness.url}/help`);
  const pills = await page.evaluate(() =>
    [...document.querySelectorAll('main .pill')].map((pill) => ({
      text: pill.textContent.trim(),
      icon: pill.querySelector('path')?.getAttribute('d'),
      border: `${getComputedStyle(pill).borderStyle} ${getComputedStyle(pill).borderWidth}`,
    })),
  );
  expect(pills).toHaveLength(8);
  expect(new Set(pills.map(({ icon }) => icon)).size).toBe(8);
  expect(new Set(pills.map(({ text }) => text)).size).toBe(8);
  expect(new Set(pills.map(({ border }) => border)).size).toBeGreaterThanOrEqual(4);
  await context.close();
});

it.each([
  ['320 pixels', { viewport: { width: 320, height: 640 } }],
  ['200 %', { viewport: { width: 640, height: 450 }, deviceScaleFactor: 2 }],
])('needs no horizontal scrolling on any page at %s', async (_, options) => {
  const urls = paths.map((path) => harness.url + path);
  expect(await findOverflowingPages(browser, options, urls)).toEqual([]);
});

it('keeps every page small with 10,000 resources', async () => {
  const { http, pages } = await serveWebUi(fakeViewWithMemcacheds(10_000), 0, 'crowd', () =>
    Promise.resolve(allowAllAuthorizer),
  );
  const { page, context } = await openMonitoredPage(browser);
  for (const path of [
    '/',
    '/resources',
    '/resources?q=cache-09',
    '/activity',
    '/statemachines/Memcached',
    '/dependencies',
    '/dependencies?namespace=ns-0',
  ]) {
    await page.goto(http.url + path);
    const nodes = await page.evaluate(() => document.querySelectorAll('*').length);
    expect(nodes, path).toBeLessThanOrEqual(1_500);
  }
  await page.goto(`${http.url}/resources`);
  expect(extractIntegers(await page.locator('#count').innerText())).toEqual([10_000]);
  await page.locator('[rel=next]').click();
  expect(await page.locator('#rows tr').first().textContent()).toContain('cache-');
  await context.close();
  pages.close();
  await http.close(0);
});
