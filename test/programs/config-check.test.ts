/** Runs the `extraConfig` check with the real option definitions of each service. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { configCheckScript, unknownOptionsResult } from '../../src/machines/openstack/service/config-check.ts';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { pythonPathForRelease } from './package-options.ts';
import { runSubprocess } from './subprocess.ts';
import { hostProgram } from '../support/programs.ts';
import { readResult, validateParams } from '../support/results.ts';
import { allServices } from '../support/services.ts';

const directory = mkdtempSync(join(tmpdir(), 'config-check-'));
afterAll(() => rmSync(directory, { recursive: true }));

/** Valid entries, including those of the samples and the end-to-end tests. None of them accepts arbitrary text. */
const typedOptions = {
  keystone: `security_compliance/lockout_failure_attempts=6 identity/password_hash_rounds=4
    identity/max_password_length=1 DEFAULT/strict_password_check=true`,
  glance: 'DEFAULT/image_size_cap=1099511627776 DEFAULT/api_limit_max=900 rbd/rbd_store_chunk_size=4',
  placement: 'placement/randomize_allocation_candidates=true',
  neutron: 'quotas/quota_floatingip=20 quotas/quota_router=77 ml2/path_mtu=1400 ovn/ovsdb_log_level=DEBUG',
  nova: `DEFAULT/cpu_allocation_ratio=4.0 DEFAULT/ram_allocation_ratio=1.0 DEFAULT/reserved_host_memory_mb=4096
    DEFAULT/sync_power_state_interval=10 DEFAULT/periodic_fuzzy_delay=0 filter_scheduler/host_subset_size=2
    quota/key_pairs=77 Libvirt/cpu_mode=host-model DEFAULT/reserved_huge_pages=node:0,size:2048,count:64`,
  cinder: 'DEFAULT/quota_volumes=20 backend_defaults/rbd_max_clone_depth=3 rbd-fast/rados_connect_timeout=5',
  barbican: 'quotas/quota_secrets=-1',
  designate: 'DEFAULT/quota_zones=20 service:api/default_limit_v2=50',
  manila: 'quota/shares=20 cephfs/reserved_share_percentage=10',
  octavia: 'quotas/default_load_balancer_quota=10 ovn/ovsdb_connection_timeout=60',
  heat: 'DEFAULT/max_stacks_per_tenant=50',
};
const sharedOptions = 'DEFAULT/debug=true DEFAULT/default_log_levels=amqp=WARN,a=TRACE,b=15 cors/max_age=60';

const parseEntries = (text: string) =>
  Array.from(text.matchAll(/(\S+?)\/(\w+)=(\S*)/g), ([, section, key, value]) => ({ section, key, values: [value] }));

describe.each(Object.keys(supportedReleases))('OpenStack %s', (release) => {
  let python: string;
  beforeAll(() => void (python = pythonPathForRelease(release)));

  async function check(service: string, entries: object[], digest = 'current') {
    const [input, log] = [join(directory, 'input'), join(directory, 'termination-log')];
    writeFileSync(input, JSON.stringify({ digest, entries }));
    writeFileSync(log, '');
    const { backendSections = {} } = allServices.find((each) => each.service.name === service)!.service;
    const command = [
      python,
      hostProgram(configCheckScript),
      service,
      input,
      'current',
      JSON.stringify(backendSections),
    ];
    const { code, stdout, stderr } = await runSubprocess(command, '', { TERMINATION_LOG: log });
    return { output: stdout + stderr, ...readResult(log), problem: readResult(log)?.code, code };
  }

  describe.each(Object.entries(typedOptions))('%s', (service, own) => {
    const valid = parseEntries(`${own} ${sharedOptions}`);

    it('accepts valid values, and finds the closest option to an unknown one', async () => {
      const unknown = parseEntries('DEFAULT/debgu=hunter2 default/use_syslog=true site/zzzz=hunter2');
      const { code, output, params } = await check(service, [...unknown, ...valid]);
      expect(code, output).toBe(0);
      const closest = (key: string) => ({ section: 'DEFAULT', key });
      expect(validateParams(unknownOptionsResult, params)).toEqual({
        total: 3,
        unknown: [{ index: 0, closest: closest('debug') }, { index: 1, closest: closest('use_syslog') }, { index: 2 }],
      });
      expect(output).not.toContain('hunter2');
    });

    it('names every option with an invalid value, and no value', async () => {
      const invalid = valid.map((entry) => ({ ...entry, values: ['amqp=hunter2'] }));
      const { code, output, outcome, problem, message } = await check(service, invalid);
      expect([code, outcome, problem], output).toEqual([1, 'rejected', 'badOption']);
      expect(output.match(/(?<=^option ')\w+(?=.* must be )/gm)).toEqual(valid.map(({ key }) => key));
      expect(message).toMatch(/^option '.{100,780}$/);
      expect(output + message).not.toContain('hunter2');
    });
  });

  it('limits the report of many unknown options', async () => {
    const entries = Array.from({ length: 127 }, (_, index) => parseEntries(`site/option_${index}=77`)).flat();
    expect(validateParams(unknownOptionsResult, (await check('neutron', entries)).params).total).toBe(127);
  });

  it('does not recognize an option of a backend that the spec lacks', async () => {
    const entries = [{ section: 'rbd-sdd', key: 'rbd_max_clone_depth', values: ['3'], lacksBackend: true }];
    expect((await check('cinder', entries)).params).toMatchObject({ total: 1, unknown: [{ index: 0 }] });
  });

  it('does not approve the entries of another edit', async () => {
    expect((await check('placement', [], 'other')).code).toBe(1);
  });
});
