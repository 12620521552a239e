/** Runs the policy check with the real oslo.policy and the default rules of each service and release. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { policyCheckArguments, policyOverridesField } from '../../src/machines/openstack/service/policy.ts';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { kindByConfigFile } from '../support/options.ts';
import { pythonPathForRelease } from './package-options.ts';
import { runSubprocess } from './subprocess.ts';
import { hostCommand } from '../support/programs.ts';
import { readResult } from '../support/results.ts';

type Rules = Readonly<Record<string, string>>;

const services = Object.values(kindByConfigFile).map((kind) => kind.toLowerCase());
const directory = mkdtempSync(join(tmpdir(), 'policy-check-'));
const terminationLog = join(directory, 'termination-log');
afterAll(() => rmSync(directory, { recursive: true }));

/** Rules that oslo.policy loads without an exception, but that do not have the intended effect. */
const mistakes = [
  'role:admin or',
  '(role:admin',
  'role: admin',
  'admin',
  'and',
  '"role:admin"',
  'role:admin role:member',
  'rule:undefined',
  'not rule:undefined',
  'rol:admin',
  'Role:admin',
  'user_id:%(user_id)',
  ':admin',
  'https://example.org/allow',
];

const validRules = [
  '!',
  'role:größe or role:😀 or role:$(HOME)x or role:a\\b',
  'not (role:a AND roles:b)\n  or user_id:%(user_id)s\n',
  "'public':%(visibility)s",
];

describe.each(Object.keys(supportedReleases))('OpenStack %s', (release) => {
  let python: string;
  beforeAll(() => void (python = pythonPathForRelease(release)));

  async function check(service: string, policyOverrides: Rules) {
    const command = [python, ...hostCommand(policyCheckArguments(service, { policyOverrides }))];
    const result = await runSubprocess(command, '', { TERMINATION_LOG: terminationLog });
    const rejected = [...result.stdout.matchAll(/^rule '(.+?)'/gm)].map(([, name]) => name).sort();
    return { ...result, rejected };
  }

  describe.each(services)('%s', (service) => {
    let defaults: Rules;
    /** Assigns the rules to the last names of the default policy. */
    const assign = (rules: readonly string[]): Rules => {
      const names = Object.keys(defaults).slice(-rules.length);
      return Object.fromEntries(names.map((name, index) => [name, rules[index] ?? '']));
    };

    beforeAll(async () => {
      const { stdout } = await runSubprocess([python, join(import.meta.dirname, 'default_policy.py'), service]);
      defaults = JSON.parse(stdout) as Rules;
    });

    it('accepts every default rule, unusual syntax and a helper rule', async () => {
      expect(policyOverridesField.safeParse(defaults).error).toBeUndefined();
      for (const overrides of [defaults, { ...assign([...validRules, 'rule:helper']), helper: 'role:a' }]) {
        const { code, stdout, stderr } = await check(service, overrides);
        expect(code, stdout + stderr).toBe(0);
      }
    });

    it('names every mistake, an unknown name and a cycle', async () => {
      const overrides = { ...assign([...mistakes, 'rule:loop']), loop: 'not rule:loop', 'no:such:rule': '@' };
      const { code, rejected, stderr } = await check(service, overrides);
      expect(code, stderr).toBe(1);
      // The rule that refers to the cycle is valid.
      expect(rejected).toEqual(
        Object.keys(overrides)
          .filter((name) => overrides[name as 'loop'] !== 'rule:loop')
          .sort(),
      );
      expect(readResult(terminationLog)).toMatchObject({
        outcome: 'rejected',
        code: 'badRule',
        message: expect.stringMatching(/^rule '.{100,780}$/),
      });
    });
  });

  it("uses Neutron's own checks", async () => {
    // Neutron parses `field` and `tenant_id` in every release, but `project_id` only in 2026.1 and later.
    const overrides = { get_port: 'field:port:shared=True', get_network: 'field:shared', get_subnet: 'tenant_id:1' };
    expect((await check('neutron', overrides)).rejected).toEqual(['get_network', 'get_subnet']);
  });

  it('accepts the former name of a renamed rule', async () => {
    expect((await check('nova', { 'os_compute_api:os-hypervisors': 'role:a' })).code).toBe(0);
  });
});
