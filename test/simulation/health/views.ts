/** Reads each view as a user does. The readers look for names and a few stable words, and not for a layout. */

import { runCli } from '../../../src/tools/cli/run.ts';
import { createWorkbench } from '../../../src/tools/playground/workbench.ts';
import { SkippableClock } from '../../../src/tools/sandbox/skippable-clock.ts';
import { loopbackAuthenticator } from '../../../src/tools/web/access/access.ts';
import { createTestCli, renewOperatorLease } from '../../support/cli.ts';
import { conditionOf, isReady, namespace } from '../../support/test-cluster.ts';
import { startTestWebServer } from '../../support/web-server.ts';
import { controlPlaneKind, type Cloud } from './cloud.ts';

/** What one view says. A field is undefined if the view does not say it. */
export interface Reading {
  readonly view: 'conditions' | 'status' | 'why' | 'overview' | 'resource page' | 'workbench';
  readonly text: string;
  /** Whether the cloud is available: `True`, `False` or `Unknown`. */
  readonly available?: string | undefined;
  /** False if the view reports any problem. */
  readonly isGreen?: boolean | undefined;
  readonly readyCount?: number | undefined;
  /** The text of each entry in the view's list of causes. */
  readonly causes?: readonly string[];
  readonly causeCount?: number | undefined;
  /** The times, in milliseconds, among which the view has the start of the current outage. */
  readonly times?: readonly number[];
}

/** The documented fields of an item of `history -o json`. */
export interface HistoryRow {
  readonly kind: string;
  readonly name: string;
  readonly id: number;
  readonly type: string;
  readonly startTime: string;
  readonly endTime?: string;
  readonly origin?: string;
  readonly changes: readonly { readonly manager?: string }[];
  readonly disruptions: readonly { readonly startTime?: string; readonly endTime?: string; available: boolean }[];
}

export interface Views {
  readonly readings: readonly Reading[];
  readonly history: readonly HistoryRow[];
  /** The text of each outage or degradation on the Activity page. */
  readonly activity: readonly string[];
  /** The number of recent outages on the overview. */
  readonly outageCount: number | undefined;
}

const findNumber = (text: string, pattern: RegExp): number | undefined =>
  pattern.test(text) ? Number(pattern.exec(text)?.[1]) : undefined;

/** Returns the RFC 3339 times in a text, in milliseconds. */
export const listTimes = (text: string): number[] =>
  (text.match(/\d{4}-\d\d-\d\dT[\d:.]+Z/g) ?? []).map((time) => Date.parse(time));

/** Returns the visible text, with the exact value of each `time` element. */
const toText = (html: string): string =>
  html
    .replaceAll(/<(svg|script|style|select)\b.*?<\/\1>/gs, ' ')
    .replaceAll(/<time[^>]*datetime="(.*?)"[^>]*>/g, ' $1 ')
    .replaceAll(/<\/?(a|code|mark|wbr)\b[^>]*>/g, '')
    .replaceAll(/<[^>]*>|&nbsp;/g, ' ')
    .replaceAll(/&#39;|&quot;/g, "'")
    .replaceAll(/\s+/g, ' ');

function findAvailability(text: string): string {
  if (/\b(unavailable|not available)\b/i.test(text)) return 'False';
  return /\bunknown\b/i.test(text) ? 'Unknown' : 'True';
}

async function run({ admin, clock }: Cloud, ...args: string[]): Promise<{ code: number; text: string }> {
  let text = '';
  const code = await runCli(
    args,
    createTestCli({ client: admin, clock }, (output) => void (text += output)),
  );
  return { code, text };
}

async function listItems<Item>(cloud: Cloud, command: string): Promise<Item[]> {
  return (JSON.parse((await run(cloud, command, '-o', 'json')).text) as { items: Item[] }).items;
}

function readConditions({ controlPlane, listResources }: Cloud): Reading {
  const [ready, available, degraded] = ['Ready', 'Available', 'Degraded'].map((type) =>
    conditionOf(controlPlane, type),
  );
  return {
    view: 'conditions',
    text: [ready, available, degraded]
      .map((each) => (each ? `${each.type}=${each.status} (${each.message})` : ''))
      .join(' '),
    available: available?.status ?? 'Unknown',
    isGreen: ready?.status === 'True',
    readyCount: listResources().filter(isReady).length,
    times: listTimes(available?.lastTransitionTime ?? ''),
  };
}

async function readStatus(cloud: Cloud): Promise<Reading> {
  const { code, text } = await run(cloud, 'status', '-o', 'wide');
  const items = await listItems<{ kind: string; available: string }>(cloud, 'status');
  const { available } = items.find(({ kind }) => kind === controlPlaneKind)!;
  const readyCount = findNumber(text, /(\d+)(?: of \d+)? resources are Ready/);
  return { view: 'status', text, available, isGreen: code === 0, readyCount };
}

async function readWhy(cloud: Cloud): Promise<Reading> {
  const { code, text } = await run(cloud, 'why');
  const items = await listItems<{ health: string; message: string; since?: string; root?: object }>(cloud, 'why');
  const causes = items
    .filter(({ health }) => !['done', 'active', 'paused', 'unknown'].includes(health))
    .map(({ message, since, root }) => JSON.stringify({ message, since, root }));
  return {
    view: 'why',
    text,
    isGreen: code === 0,
    readyCount: findNumber(text, /(\d+)(?: of \d+)? resources are Ready/),
    causes,
    causeCount: findNumber(text, /(\d+) (?:root causes?|problems?)\b/),
    times: listTimes(causes.join()),
  };
}

function readOverview(html: string): Reading {
  const [text = ''] = toText(html).split(/Recent activity/i);
  const [summary = ''] = text.split(/Control planes \D/);
  const headline = toText(/<h1.*?<\/h1>/s.exec(html)?.[0] ?? '');
  const causeCount = findNumber(text, /(\d+) open\b/);
  return {
    view: 'overview',
    text,
    available: findAvailability(headline),
    isGreen: findAvailability(headline) === 'True' && (causeCount ?? 0) === 0,
    causeCount,
    times: listTimes(summary),
  };
}

function readResourcePage(html: string): Reading {
  const text = toText(html);
  return { view: 'resource page', text, available: findAvailability(text), times: listTimes(text) };
}

function readWorkbench(html: string): Reading {
  const status = /<section[^>]*aria-label="Status".*?<\/section>/s.exec(html)?.[0];
  if (status === undefined) throw new Error('the workbench has no section with the label Status');
  const headline = toText(/<h2.*?<\/h2>/s.exec(status)?.[0] ?? '');
  return { view: 'workbench', text: toText(status), available: findAvailability(headline) };
}

function readActivity(html: string): string[] {
  return (html.match(/<tr\b.*?<\/tr>/gs) ?? [])
    .map(toText)
    .filter((row) => /^[^/]*\b\d+ (Outage|Degrad\w+)\b/.test(row));
}

/** Returns the main content of each page. */
async function fetchPages(cloud: Cloud, paths: readonly string[]): Promise<string[]> {
  const { world, clock, operator } = cloud;
  const workbench = createWorkbench(world, new SkippableClock(clock));
  // Closing the server must not stop the cloud.
  const cluster = { ...cloud, world: { ...world, stop: () => {} } };
  const server = await startTestWebServer(cluster, operator.current!.view, loopbackAuthenticator, undefined, workbench);
  try {
    return await Array.fromAsync(paths, async (path) => {
      const { status, text } = await server.request(path, { headers: { connection: 'close' } });
      if (status !== 200) throw new Error(`${path} has the status ${status}`);
      return /<main.*<\/main>/s.exec(text)![0];
    });
  } finally {
    await server.close();
  }
}

/** Reads all views except the alerts. Virtual time does not advance. */
export async function readViews(cloud: Cloud): Promise<Views> {
  await renewOperatorLease(cloud.admin, cloud.clock);
  const paths = ['/', `/resources/${controlPlaneKind}/${namespace}/cloud`, '/workbench', '/activity'];
  const [overview = '', resource = '', workbench = '', activity = ''] = await fetchPages(cloud, paths);
  return {
    readings: [
      readConditions(cloud),
      await readStatus(cloud),
      await readWhy(cloud),
      readOverview(overview),
      readResourcePage(resource),
      readWorkbench(workbench),
    ],
    history: await listItems(cloud, 'history'),
    activity: readActivity(activity),
    outageCount: findNumber(toText(overview), /outages? (\d+) in the last/i),
  };
}
