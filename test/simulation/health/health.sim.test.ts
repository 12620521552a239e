// @module-tag gate
import { appendFileSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { faultCatalog } from '../../faults/catalog.ts';
import { byTier, everyNth, firstSeed } from '../../support/tier.ts';
import { healthCases } from './cases.ts';
import { checkHistory } from './check-history.ts';
import { checkPresent } from './check-present.ts';
import { incidents } from './incidents.ts';
import { runCase } from './run-case.ts';

const { HEALTH_CASES: pattern, HEALTH_SHARD: shard = '1/1', HEALTH_REPORT: report } = process.env;
const [, part = 0, parts = 0] = /^(\d+)\/(\d+)$/.exec(shard)?.map(Number) ?? [];
if (part < 1 || part > parts) throw new Error(`HEALTH_SHARD must be like 2/5, but it is "${shard}"`);

const gateCases = [
  'quiet/database-read-only/pod-crash:cloud-glance-api',
  'after-change/service-errors:glance',
  'paused/node-lost:all-gateways',
  'silent-monitor/broker-alarm',
  'restart/none',
];

const sample = byTier({
  gate: gateCases.map((name) => healthCases.find((each) => each.name === name)!),
  // The stride is prime, so that the sample has every situation.
  nightly: everyNth(7, healthCases),
  onDemand: healthCases,
});
const selected = pattern === undefined ? sample : healthCases.filter(({ name }) => new RegExp(pattern).test(name));
if (selected.length === 0) throw new Error(`HEALTH_CASES matches no case: ${pattern}`);

it('has an incident for each fault of the catalog', () => {
  const covered = new Set(incidents.map(({ name }) => name.split(':')[0]));
  expect(Object.keys(faultCatalog).filter((name) => !covered.has(name))).toEqual([]);
  expect(healthCases.length).toBeGreaterThanOrEqual(300);
});

it('imports no health code of the operator', () => {
  const importsOf = (file: string): string[] =>
    readFileSync(join(import.meta.dirname, file), 'utf8').match(/(?<=from ')[^']+/g) ?? [];
  const all = readdirSync(import.meta.dirname).flatMap(importsOf);
  expect(all.filter((path) => /engine\/status|diagnosis|runtime\/history/.test(path))).toEqual([]);
  const judges = ['truth.ts', 'moment.ts', 'check-present.ts', 'check-history.ts'].flatMap(importsOf);
  expect(judges.filter((path) => !/^\.\/|src\/(kube|tools\/sandbox)\//.test(path))).toEqual([]);
});

describe('every view tells the truth', () => {
  for (const healthCase of selected.filter((_, index) => index % parts === part - 1)) {
    const { name } = healthCase;
    it(name, async () => {
      const moments = await runCase(healthCase);
      const findings = moments.flatMap((moment) =>
        [...checkPresent(moment), ...checkHistory(moment)].map((finding) => ({ phase: moment.phase, ...finding })),
      );
      if (report !== undefined)
        appendFileSync(report, `${JSON.stringify({ name, findings, ...(findings.length > 0 && { moments }) })}\n`);
      const lines = findings.map(({ phase, view, rule, detail }) => `${phase}: ${rule}: ${view} ${detail}`);
      const replay = `TEST_SEED=${firstSeed} HEALTH_CASES='^${name}$' npm run test:sim -- simulation/health`;
      if (lines.length > 0) throw new Error([...lines, `To replay this case, run: ${replay}`].join('\n'));
    });
  }
});
