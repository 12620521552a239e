/**
 * `node scripts/test-results.ts [--add] DIRECTORY…` writes docs/test-results/latest.md. Each directory holds the logs of
 * one run of `.ci/run` or `npm run test:nightly`, which print its path. List the runs in the order in which they started.
 * With `--add`, the published results are kept, and a repeated step replaces its earlier attempt.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { format, resolveConfig } from 'prettier';
import { exitWithHelp, parseScriptArgs } from '../test/support/script-args.ts';

const [page, data] = ['docs/test-results/latest.md', 'docs/test-results/latest.json'];

/** One attempt of a nightly step, or of the whole gate. An attempt without `seconds` left no result. */
interface Attempt {
  readonly step: string;
  readonly commit: string;
  readonly date: string;
  readonly cores: number;
  /** The values of `TEST_TIER` and `TEST_SEED`. */
  readonly tier: string;
  readonly seed: string;
  readonly result: string;
  readonly seconds?: number;
  /** Maps each end-to-end file to its counts, such as `10 tests, 1 skipped`. */
  readonly files?: Readonly<Record<string, string>>;
}

/** Reads the files that `.ci/steps.sh` writes. Throws if the run has not finished. */
function readRun(directory: string): Attempt[] {
  const read = (file: string): string => readFileSync(join(directory, file), 'utf8');
  const words = (file: string): string[] => read(file).trim().split(/\s+/);
  const [commit = '', tier = '', seed = '', date = '', cores, seconds] = words('summary');
  if (commit.endsWith('-dirty'))
    exitWithHelp(`the run in ${directory} tested uncommitted changes. Commit and repeat it`);
  const run = { commit, date, cores: Number(cores), tier, seed };
  const sum = (steps: readonly string[], column: number): number =>
    steps.reduce((total, step) => total + Number(words(`${step}.result`)[column]), 0);
  const summarize = (steps: readonly string[]) => {
    const files = steps
      .flatMap((step) => [
        ...read(`${step}.log`).matchAll(/^ \S \|e2e:\S+\| test\/e2e\/(\S+)\.test\.ts \((.*)\) \d+ms$/gm),
      ])
      .map(([, file = '', counts = '']) => [file, counts.replaceAll(' |', ',')] as const);
    const result = `${sum(steps, 0)} passed, ${sum(steps, 1)} failed`;
    return { ...run, result, ...(files.length > 0 && { files: Object.fromEntries(files) }) };
  };
  if (tier === 'gate') return [{ step: 'gate', ...summarize(words('steps')), seconds: Number(seconds) }];
  const repeated = existsSync(join(directory, 'repeated')) ? [...read('repeated').matchAll(/^(\S+) \((.*)\)$/gm)] : [];
  return [
    ...repeated.map(([, step = '', result = '']) => ({ step, ...run, result })),
    ...words('steps').map((step) => ({ step, ...summarize([step]), seconds: sum([step], 2) })),
  ].filter(({ step }) => step !== 'prepare');
}

/** Returns the steps of the gate and of the tier that ran. The seed selects some of them. */
function listRequiredSteps(attempts: readonly Attempt[]): string[] {
  const nightly = attempts.filter(({ tier }) => tier !== 'gate');
  const { tier = 'nightly', seed = '1' } = nightly[0] ?? {};
  if (nightly.some((other) => other.tier !== tier || other.seed !== seed))
    exitWithHelp(`all runs except the gate must use TEST_TIER=${tier} and TEST_SEED=${seed}`);
  const env = { ...process.env, TEST_TIER: tier, TEST_SEED: seed };
  return ['gate', ...execFileSync('bash', ['.ci/nightly', '--steps'], { env, encoding: 'utf8' }).trim().split('\n')];
}

const code = (text: string): string => `\`${text}\``;

/** Returns a heading, an introduction and a table, or nothing if there are no rows. */
function section(title: string, text: string, header: readonly string[], rows: readonly (readonly string[])[]) {
  const table = [header, header.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
  return rows.length === 0 ? [] : [`## ${title}`, text, table];
}

function attemptSection(title: string, text: string, attempts: readonly Attempt[]): string[] {
  const rows = attempts.map(({ step, commit, date, result, seconds, cores }) => {
    const duration = seconds === undefined ? '' : `${(seconds / 60).toFixed(1)} min on ${cores} cores`;
    return [code(step), code(commit), date, result, duration];
  });
  return section(title, text, ['Step', 'Commit', 'Date', 'Result', 'Duration'], rows);
}

function renderPage(attempts: readonly Attempt[]): string {
  const steps = listRequiredSteps(attempts);
  const latest = steps.flatMap((name) => attempts.findLast(({ step }) => step === name) ?? []);
  const missing = steps.filter((name) => !latest.some(({ step }) => step === name));
  const seeds = new Set(
    attempts.map(({ tier, seed }) => `The ${tier === 'gate' ? tier : `${tier} tier`} used the seed ${seed}.`),
  );
  const files = latest.flatMap((each) => Object.entries(each.files ?? {}).map((file) => [each.step, ...file] as const));
  return [
    '<!-- Generated by `node scripts/test-results.ts`. Do not edit. -->',
    '# Latest test results',
    `This page lists the results of the [gate and the nightly tier](../contributing/testing.md). ${[...seeds].join(' ')}`,
    ...(missing.length === 0 ? [] : [`These steps have not run: ${missing.map(code).join(', ')}.`]),
    ...attemptSection('Steps', 'Steps can share a host, which increases their durations.', latest),
    ...attemptSection(
      'Earlier attempts',
      'These steps were repeated.',
      attempts.filter((each) => !latest.includes(each)),
    ),
    ...section(
      'End-to-end files',
      'These files ran OpenStack or its servers in real Pods.',
      ['Step', 'File', 'Result'],
      files.map(([step, file, counts]) => [code(step), code(file), counts]),
    ),
  ].join('\n\n');
}

const { positionals, values } = parseScriptArgs({ allowPositionals: true, options: { add: { type: 'boolean' } } });
if (positionals.length === 0) exitWithHelp('specify at least one log directory');
const published = values.add === true ? (JSON.parse(readFileSync(data, 'utf8')) as Attempt[]) : [];
// A directory that is added twice counts once.
const attempts = [
  ...new Map([...published, ...positionals.flatMap(readRun)].map((each) => [JSON.stringify(each), each])).values(),
];
for (const [filepath, text] of [
  [page, renderPage(attempts)],
  [data, JSON.stringify(attempts)],
] as const)
  writeFileSync(filepath, await format(text, { ...(await resolveConfig(filepath)), filepath }));
console.log(`Wrote ${page}.`);
