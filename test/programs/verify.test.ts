import { describe, expect, it } from 'vitest';
import { runSubprocess } from './subprocess.ts';
import { programSource } from '../support/programs.ts';
import { smokeTestScript } from '../../src/tools/cli/commands/verify/verify.ts';
import { allServices } from '../support/services.ts';

/** One run of the smoke test. */
interface Run {
  /** The number of the request during which the script receives SIGTERM. */
  readonly terminateAt?: number;
  /** The number of the last request before the script is killed. */
  readonly killAfter?: number;
  /** Members get HTTP 403 for each SDK method or URL path that contains this text. */
  readonly forbid?: string;
  /** The type of a service that is in the catalog, but has no custom resource. */
  readonly removed?: string;
  /** How many of the directly preceding runs still have a running Job. */
  readonly activeRuns?: number;
  /** Selects the SSH test. */
  readonly ssh?: Site;
  /** Gives the smoke test an external network. */
  readonly site?: Site;
}

interface Site {
  /** The console log of the guest. */
  readonly console?: string;
  /** The user that accepts the key. */
  readonly user?: string;
  /** The message with which the build of the instance fails. */
  readonly fault?: string;
  /** The node of the gateway port, or '' if the port is unbound. */
  readonly gateway?: string;
  /** The type and the bridge mappings of the only chassis, which is in the availability zone `a`. */
  readonly agentType?: string;
  readonly mappings?: string;
  /** The availability zone hints of the router. */
  readonly zones?: readonly string[];
  /** The node whose ovn-controller is down: `node` or `gateway`. */
  readonly lostNode?: string;
  readonly unreachable?: boolean;
}

interface RunResult {
  readonly requests: number;
  /** The role that created each type of resource. */
  readonly creators: Record<string, string>;
  readonly failed: string[];
  /** The messages of the failed steps. */
  readonly messages: string[];
  readonly subjects: (object | null)[];
  /** The failed steps that could not test their hop. */
  readonly inconclusive: string[];
  /** The type of each resource that exists after the run. */
  readonly remaining: string[];
}

const steps = allServices.flatMap(({ service: { catalogType: type, checks } }) =>
  type && checks?.smokeTest ? [{ name: checks.smokeTest.step, type, module: checks.smokeTest.script }] : [],
);

async function execute(...runs: Run[]): Promise<RunResult[]> {
  const command = [process.env['TEST_PYTHON'] ?? '', 'test/programs/verify_cloud.py'];
  const { stdout, stderr } = await runSubprocess(
    command,
    JSON.stringify({
      script: programSource(
        smokeTestScript,
        undefined,
        steps.map(({ module }) => module),
      ),
      steps,
      runs,
    }),
  );
  expect(stderr).toBe('');
  return JSON.parse(stdout) as RunResult[];
}

async function listRequestNumbers(run: Run = {}): Promise<number[]> {
  const [result] = await execute(run);
  expect(result?.requests).toBeGreaterThan(20);
  return Array.from({ length: result?.requests ?? 0 }, (_, index) => index + 1);
}

const success = { failed: [], remaining: [] };

describe('the smoke test of verify', () => {
  it('creates only the project, the user and the flavor as admin', async () => {
    const [result] = await execute({});
    expect(result).toMatchObject(success);
    expect(result?.creators).toEqual({
      project: 'admin',
      user: 'admin',
      flavor: 'admin',
      image: 'member',
      network: 'member',
      port: 'member',
      server: 'member',
      secret: 'member',
    });
  });

  it.each([
    { forbid: 'secrets', step: 'secret' },
    { forbid: 'authorize', step: 'token' },
  ])('fails and cleans up if only admin can pass the step $step', async ({ forbid, step }) => {
    expect(await execute({ forbid })).toMatchObject([{ failed: [step], remaining: [] }]);
  });

  it.each<Site>([{}, { gateway: '' }, { gateway: '', zones: ['a'] }])(
    'passes with a live gateway and %j',
    async (site) => {
      expect(await execute({ site })).toMatchObject([{ ...success, creators: { router: 'member' } }]);
    },
  );

  it.each<Site>([
    { lostNode: 'gateway' },
    { agentType: 'OVN Controller agent' },
    { mappings: 'myphysnet1:br-a,physnet10:br-b' },
    { zones: ['b'] },
  ])('fails the step gateway with an unbound port and %j', async (site) => {
    expect(await execute({ site: { ...site, gateway: '' } })).toMatchObject([
      { failed: ['gateway'], subjects: [{ providerNetwork: 'physnet1' }], remaining: [] },
    ]);
  });

  it('skips a removed service whose catalog entry was retained', async () => {
    expect(await execute({ removed: 'key-manager', forbid: 'secrets' })).toMatchObject([success]);
  });

  it('leaves nothing behind after SIGTERM during any request', async () => {
    const runs = (await listRequestNumbers()).map((terminateAt) => ({ terminateAt }));
    expect(await execute(...runs)).toMatchObject(runs.map(() => success));
  });

  it('deletes the resources of an earlier run that was killed after any request', async () => {
    const numbers = await listRequestNumbers();
    const results = await execute(...numbers.flatMap((killAfter) => [{ killAfter }, {}]));
    expect(results.flatMap(({ remaining }) => remaining)).toContain('secret');
    expect(results).toMatchObject(numbers.flatMap(() => [{}, success]));
  });

  it('keeps a project until a later run can empty it', async () => {
    expect(await execute({ forbid: 'delete_image' }, {})).toMatchObject([
      { failed: ['clean'], remaining: ['image', 'project', 'security_group', 'user'] },
      success,
    ]);
  });

  it('does not touch an older active run, or the abandoned project which that run deletes', async () => {
    const [, before, after] = await execute({ killAfter: 12 }, { killAfter: 12 }, { activeRuns: 1 });
    expect(before?.remaining.filter((type) => type === 'image')).toHaveLength(2);
    expect(after).toMatchObject({ failed: [], remaining: before?.remaining });
  });
});

describe('the SSH test of verify', () => {
  const cirros = 'Starting network\neth0: leased 192.0.2.2 for 43200 seconds\n';
  const cloudInit = '[    9.1] cloud-init[571]: ci-info: |  ens3  | True | 192.0.2.2 | 255.255.255.0 | global |\r\n';
  const ssh = { console: `${cirros}openstack-verify: user=cirros;\n`, user: 'cirros' };
  const unreachable = { ...ssh, unreachable: true };

  it.each<Site>([
    ssh,
    { console: `${cloudInit}[   21.5] cloud-init[802]: openstack-verify: user=debian;\r\n`, user: 'debian' },
    { console: 'This image prints no address\nopenstack-verify: user=root;', user: 'root' },
  ])('logs in as $user, and creates only the project, the user and the flavor as admin', async (site) => {
    const [result] = await execute({ ssh: site });
    expect(result).toMatchObject({ ...success, messages: [] });
    const byAdmin = Object.keys(result?.creators ?? {}).filter((type) => result?.creators[type] === 'admin');
    expect(byAdmin).toEqual(['project', 'user', 'flavor']);
  });

  it.each<[Site, string, string]>([
    [{ fault: 'No valid host was found. ' }, 'schedule', 'No valid host'],
    [{ fault: 'Exceeded maximum number of retries.', lostNode: 'node' }, 'binding', 'ovn-controller on node'],
    [{ fault: 'Build of instance aborted: Failed to allocate the network(s)' }, 'binding', 'allocate'],
    [{ fault: 'Build of instance aborted: Image is unacceptable' }, 'boot', 'unacceptable'],
    [{ console: '' }, 'boot', 'linux'],
    [{ console: 'eth0: using IPv4LL address 169.254.7.9', unreachable: true }, 'dhcp', '169.254.7.9'],
    [{ console: cloudInit.replace('192.0.2.2', '192.0.2.22'), unreachable: true }, 'dhcp', '192.0.2.2'],
    [{ console: `${cirros}failed to read iid from metadata. tried 20` }, 'metadata', 'node'],
    [{ console: `${cloudInit}cc_final_message.py[WARNING]: Used fallback datasource` }, 'metadata', 'node'],
    [{ console: 'This image prints no address' }, 'metadata', 'node'],
    [{ console: `${cirros}openstack-verify: user=;` }, 'metadata', 'key'],
    [{ ...unreachable, gateway: '', mappings: '' }, 'gateway', 'physnet1'],
    [{ ...unreachable, gateway: '' }, 'external', 'VLAN 100'],
    [{ ...unreachable, lostNode: 'gateway' }, 'gateway', 'ovn-controller on gateway'],
    [unreachable, 'external', 'VLAN 100'],
    [{ ...unreachable, console: `${ssh.console}openstack-verify: router=up` }, 'external', 'firewall'],
    [{ ...ssh, user: 'another' }, 'ssh', 'cirros@198.51.100.100'],
  ])('with %j, fails only at the step %s and cleans up', async (site, step, detail) => {
    expect(await execute({ ssh: site })).toMatchObject([
      { failed: [step], messages: [expect.stringContaining(detail)], inconclusive: [], remaining: [] },
    ]);
  });

  it('passes if the router carries traffic, whatever Neutron reports about its gateway', async () => {
    expect(await execute({ ssh: { ...ssh, gateway: '', lostNode: 'gateway' } })).toMatchObject([success]);
  });

  it('reports the nodes and the provider network of a failed hop', async () => {
    const [result] = await execute({ ssh: unreachable });
    expect(result?.subjects).toEqual([{ node: 'node', gatewayNode: 'gateway', providerNetwork: 'physnet1' }]);
  });

  it('blames no hop if a request for the console log fails', async () => {
    expect(await execute({ ssh, forbid: '/action' })).toMatchObject([{ inconclusive: ['boot'], remaining: [] }]);
  });

  it('leaves nothing behind after SIGTERM during any request', async () => {
    const runs = (await listRequestNumbers({ ssh })).map((terminateAt) => ({ terminateAt, ssh }));
    expect(await execute(...runs)).toMatchObject(runs.map(() => success));
  });

  it('is cleaned up by any later run if it was killed after any request', async () => {
    const numbers = await listRequestNumbers({ ssh });
    const results = await execute(...numbers.flatMap((killAfter) => [{ killAfter, ssh }, {}]));
    expect(results.flatMap(({ remaining }) => remaining)).toEqual(expect.arrayContaining(['keypair', 'floatingip']));
    expect(results).toMatchObject(numbers.flatMap(() => [{}, success]));
  });
});
