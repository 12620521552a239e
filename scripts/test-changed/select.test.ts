import { globSync } from 'node:fs';
import { expect, it } from 'vitest';
import { selectTests } from './select.ts';
import { subjects } from './subjects.ts';

const kinds = 'src/machines/openstack/kinds';

it.each([
  [`${kinds}/mariadb/scripts/galera_agent.py`, `${kinds}/mariadb/galera.test.ts`],
  [`${kinds}/mariadb/scripts/galera_agent.py`, 'test/galera-sim/galera.sim.test.ts'],
  [`${kinds}/mariadb/scripts/galera_agent.py`, 'test/e2e/ha/galera.test.ts'],
  ['src/machines/openstack/backup/scripts/archive.py', 'test/programs/backup-archive.test.ts'],
  ['src/machines/openstack/backup/deleted.ts', 'src/machines/openstack/backup/restore.sim.test.ts'],
  ['test/simulation/invariants/jobs.ts', 'test/simulation/data.sim.test.ts'],
  ['test/galera-sim/simulate.py', 'test/galera-sim/galera.sim.test.ts'],
  ['test/e2e/support/galera.ts', 'test/e2e/smoke/galera.test.ts'],
  ['test/web-ui/pages.test.ts', 'test/web-ui/pages.test.ts'],
  ['docs/concepts/security.md', 'test/scenarios/security-claims.test.ts'],
])('a change of %s selects %s', (changed, test) => {
  expect(selectTests([changed])).toContain(test);
});

it.each([
  [`${kinds}/rabbitmq/scripts/start_member.sh`, /galera|web-ui|helm-chart/],
  ['src/tools/web/pages/overview.ts', /e2e|programs|simulation/],
  ['src/kube/object.ts', /e2e/],
  ['scripts/test-changed/select.test.ts', /./],
  ['LICENSE', /./],
])('a change of %s selects no test that matches %s', (changed, pattern) => {
  expect(selectTests([changed]).filter((test) => pattern.test(test))).toEqual([]);
});

it('selects a test for each source folder', () => {
  const files = globSync('src/**/*.{ts,py,sh}').filter((file) => !file.endsWith('.test.ts'));
  const byFolder = new Map(files.map((file) => [file.replace(/\/[^/]*$/, ''), file]));
  expect([...byFolder.values()].filter((file) => selectTests([file]).length === 0)).toEqual([]);
});

it('has no subject with a pattern that matches nothing', () => {
  const patterns = subjects.flatMap(([sources, ...tests]) => [sources, ...tests.map((test) => `test/${test}.test.ts`)]);
  expect(patterns.filter((pattern) => globSync(pattern).length === 0)).toEqual([]);
});
