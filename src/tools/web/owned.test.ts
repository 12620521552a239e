// @module-tag slow
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createTestCli } from '../../../test/support/cli.ts';
import { createTestCluster, type TestCluster } from '../../../test/support/test-cluster.ts';
import { mentioning, stableText, visibleText } from '../../../test/support/messages.ts';
import { startTestWebServer, type TestWebServer } from '../../../test/support/web-server.ts';
import { runCli } from '../cli/run.ts';
import type { NotReadyCause } from '../../machines/engine/status/stored-status.ts';
import { loopbackAuthenticator, allowAllAuthorizer, type RequestAuthenticator } from './access/access.ts';

let cloud: TestCluster;
let pages: TestWebServer;
let authenticate: RequestAuthenticator;
const requestPath: TestWebServer['request'] = (path) => pages.request(path);

const controlPlanePath = '/resources/OpenStackControlPlane/default/cloud';
const waitingFor = (kind: string, name: string): string =>
  String((cloud.cr(kind, name)?.['status'] as { waitingFor?: string } | undefined)?.waitingFor);
const causeOf = (kind: string, name: string): NotReadyCause | undefined =>
  (cloud.cr(kind, name)?.['status'] as { cause?: NotReadyCause } | undefined)?.cause;

/** Creates a control plane with an injected fault that keeps it from becoming Ready. */
async function startBlockedControlPlane(fault: string, isBlocked: () => boolean): Promise<void> {
  cloud = await createTestCluster();
  const { view } = await cloud.start();
  authenticate = loopbackAuthenticator;
  pages = await startTestWebServer(cloud, view, (request) => authenticate(request));
  cloud.world.faults.inject(fault);
  await cloud.apply('OpenStackControlPlane', 'cloud', { ovnNetwork: {}, nova: { virtType: 'fake' } });
  await cloud.clock.advanceUntil(isBlocked, 600_000);
  await cloud.clock.advance(5_000);
}

async function captureCliOutput(...args: string[]): Promise<string> {
  let text = '';
  await runCli(
    args,
    createTestCli({ client: cloud.admin, clock: cloud.clock }, (chunk) => void (text += chunk)),
  );
  return text;
}

it.each([
  [
    'image-missing:cloud-neutron-server',
    () =>
      causeOf('Neutron', 'cloud-neutron')?.reason === 'ImagePullBackOff' &&
      causeOf('OpenStackControlPlane', 'cloud')?.kind === 'Neutron',
    ['Neutron/cloud-neutron'],
    /^Pod\/cloud-neutron-server-/,
  ],
  [
    'job-fail:cloud-keystone-db-sync',
    () => causeOf('Keystone', 'cloud-keystone')?.reason === 'JobFailed',
    ['Keystone/cloud-keystone'],
    /^Job\/cloud-keystone-db-sync$/,
  ],
])(
  'the status, API, page and CLI show the same message and root cause for the fault %s',
  async (fault, isBlocked, chain, object) => {
    await startBlockedControlPlane(fault, isBlocked);
    const expectedMessage = waitingFor('OpenStackControlPlane', 'cloud');
    const { body } = await requestPath(`/api/v1${controlPlanePath}/why`);
    const { text } = await requestPath(controlPlanePath);
    const why = await captureCliOutput('why', 'oscp/cloud');
    expect(why).toMatch(/^✕ /);
    expect(body['message']).toBe(expectedMessage);
    expect(visibleText(/<p[^>]*id="message"[^>]*>(.*?)<\/p>/s.exec(text)?.[1] ?? '')).toBe(expectedMessage);
    expect(why.split('\n')[1]).toBe(expectedMessage);
    const cause = body['cause'] as {
      chain: { kind: string; name: string }[];
      object: { kind: string; name: string };
    };
    const blockingObject = `${cause.object.kind}/${cause.object.name}`;
    expect(cause.chain.map(({ kind, name }) => `${kind}/${name}`)).toEqual(chain);
    expect(blockingObject).toMatch(object);
    expect(why).toContain(` ${[...chain, blockingObject].join(' → ')}\n`);
    const [kind = '', name = ''] = (chain.at(-1) ?? '').split('/');
    expect(why).toContain(
      `kubectl -n default ${cause.object.kind === 'Job' ? 'logs' : 'describe'} ${blockingObject.toLowerCase()}`,
    );
    const line = /<p class="cause-line">(.*?)<\/p>/s.exec(text)?.[1] ?? '';
    expect(line).toContain(`href="/resources/${kind}/default/${name}"`);
    expect(visibleText(line)).toContain(`→ ${blockingObject}`);
    expect(await captureCliOutput('trace', 'oscp/cloud')).toMatch(
      new RegExp(`${kind}/${name} .*\n {9}. ${blockingObject}\n`),
    );
  },
);

describe('a control plane in which Placement is not Ready and blocks Nova', () => {
  beforeAll(
    () =>
      startBlockedControlPlane(
        'pod-not-ready:cloud-placement-api',
        () => causeOf('OpenStackControlPlane', 'cloud')?.kind === 'Placement',
      ),
    60_000,
  );
  afterAll(() => pages.close());

  it('follows the blocking chain across several resources', async () => {
    const { body } = await requestPath('/api/v1/resources/Nova/default/cloud-nova/why');
    expect(body).toMatchObject({
      message: mentioning('Placement/cloud-placement', waitingFor('Placement', 'cloud-placement')),
      cause: {
        chain: [{ kind: 'Placement', name: 'cloud-placement' }],
        message: mentioning('Deployment/cloud-placement-api', 0, 1),
        object: { kind: 'Deployment', name: 'cloud-placement-api' },
      },
    });
    expect(await captureCliOutput('trace', 'oscp/cloud')).toMatch(
      /CoreServicesReady\n[^]*◷ Nova\/cloud-nova .*\n {9}▶ Placement\/cloud-placement .*\n$/,
    );
    expect(stableText(await captureCliOutput('trace', 'oscp/cloud'))).toMatchSnapshot();
    const { body: placementBody } = await requestPath('/api/v1/resources/Placement/default/cloud-placement/why');
    expect(placementBody['blocks']).toEqual([
      { kind: 'Nova', name: 'cloud-nova' },
      { kind: 'OpenStackControlPlane', name: 'cloud' },
    ]);
    expect(placementBody).not.toHaveProperty('cause');
  });

  it('shows blocked services and those not created yet', async () => {
    const listServices = async (path: string) =>
      (await requestPath(path)).text.match(/(?<=data-service="\w+"[^>]*>\s*<title>).*?(?=<\/title>)/g) ?? [];
    expect(visibleText((await requestPath(controlPlanePath)).text)).toContain('7 of 9 Ready');
    expect(await listServices(controlPlanePath)).toContainEqual(mentioning('Nova/cloud-nova', 'Waiting for Placement'));
    await cloud.apply('OpenStackControlPlane', 'other', { ovnNetwork: {}, mariadb: { replicas: 0 } });
    await cloud.clock.advance(10_000);
    expect(await listServices(controlPlanePath.replace('/cloud', '/other'))).toContainEqual(
      mentioning('Keystone/other-keystone', 'Does not exist yet'),
    );
    const trace = await captureCliOutput('trace', 'oscp/other');
    expect(trace).toContain('   IdentityReady\n        Keystone/other-keystone  ');
    expect(trace.slice(trace.indexOf('IdentityReady\n'))).toMatchSnapshot();
  });

  it('lists the services with their messages as children and as owned dependencies', async () => {
    const { items } = (await requestPath(`/api/v1${controlPlanePath}/children`)).body as { items: object[] };
    // Nine components, the Secret of the CA, and nine objects of the monitor.
    expect(items).toHaveLength(19);
    expect(items).toContainEqual({
      kind: 'Nova',
      name: 'cloud-nova',
      health: 'waiting',
      message: waitingFor('Nova', 'cloud-nova'),
    });
    const { edges } = (await requestPath('/api/v1/dependencies')).body as { edges: object[] };
    expect(edges).toContainEqual({
      from: 'OpenStackControlPlane/default/cloud',
      to: 'Placement/default/cloud-placement',
      blocking: true,
      exists: true,
      owned: true,
    });
  });

  it('omits the states of absent services from exported diagrams', async () => {
    const { text } = await requestPath(`/api/v1${controlPlanePath}/graph.mmd`);
    expect(text).toContain('Upgrade_UpgradingGlance --> Upgrade_UpgradingPlacement');
    expect(text).not.toMatch(/Cinder|Heat/);
    expect(await captureCliOutput('graph', 'oscp/cloud')).toContain(text);
  });

  it('omits resources that the user may not see', async () => {
    authenticate = () => Promise.resolve({ ...allowAllAuthorizer, canView: (kind) => kind !== 'Placement' });
    for (const tab of ['topology', 'machine', 'summary', 'timeline', 'resources'])
      expect((await requestPath(`${controlPlanePath}/${tab}`)).text, tab).not.toContain('/resources/Placement/');
    expect(visibleText((await requestPath(controlPlanePath)).text)).toContain('7 of 8 Ready');
    expect((await requestPath(`/api/v1${controlPlanePath}/why`)).body).not.toHaveProperty('cause');
    expect(JSON.stringify((await requestPath(`/api/v1${controlPlanePath}/children`)).body)).not.toContain(
      '"Placement"',
    );
    expect(JSON.stringify((await requestPath('/api/v1/dependencies')).body)).not.toContain('Placement/default');
  });
});
