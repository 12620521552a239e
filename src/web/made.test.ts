import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { cliFor } from '../../test/support/cli.ts';
import { testCloud, type TestCloud } from '../../test/support/cloud.ts';
import { mentioning, stableText, visibleText } from '../../test/support/messages.ts';
import { openPages, type Pages } from '../../test/support/pages.ts';
import { run } from '../cli/run.ts';
import type { Cause } from '../machines/engine/status/stored.ts';
import { everybody, everything, type Access } from './access/access.ts';

let cloud: TestCloud;
let pages: Pages;
let access: Access;
const ask: Pages['ask'] = (path) => pages.ask(path);

const whole = '/resources/OpenStackControlPlane/default/cloud';
const waitingFor = (kind: string, name: string): string =>
  String((cloud.cr(kind, name)?.['status'] as { waitingFor?: string } | undefined)?.waitingFor);
const causeOf = (kind: string, name: string): Cause | undefined =>
  (cloud.cr(kind, name)?.['status'] as { cause?: Cause } | undefined)?.cause;

/** A control plane that a fault keeps from becoming Ready. */
async function holdUp(fault: string, isHeld: () => boolean): Promise<void> {
  cloud = await testCloud();
  const { view } = await cloud.start();
  access = everybody;
  pages = await openPages(cloud, view, (request) => access(request));
  cloud.world.faults.begin(fault);
  await cloud.apply('OpenStackControlPlane', 'cloud', { ovnNetwork: {}, nova: { virtType: 'fake' } });
  await cloud.clock.until(isHeld, 600_000);
  await cloud.clock.advance(5_000);
}

async function printed(...args: string[]): Promise<string> {
  let text = '';
  await run(
    args,
    cliFor({ client: cloud.admin, clock: cloud.clock }, (more) => void (text += more)),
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
  'status, API, page and command line say one message under %s, and lead to its cause',
  async (fault, holds, way, object) => {
    await holdUp(fault, holds);
    const said = waitingFor('OpenStackControlPlane', 'cloud');
    const { body } = await ask(`/api/v1${whole}/why`);
    const { text } = await ask(whole);
    const why = await printed('why', 'oscp/cloud');
    expect(body['message']).toBe(said);
    expect(visibleText(/<p[^>]*id="message"[^>]*>(.*?)<\/p>/s.exec(text)?.[1] ?? '')).toBe(said);
    expect(why.split('\n')[1]).toBe(said);
    const cause = body['cause'] as {
      through: { kind: string; name: string }[];
      object: { kind: string; name: string };
    };
    const at = `${cause.object.kind}/${cause.object.name}`;
    expect(cause.through.map(({ kind, name }) => `${kind}/${name}`)).toEqual(way);
    expect(at).toMatch(object);
    expect(why).toContain(` ${[...way, at].join(' → ')}\n`);
    const [kind = '', name = ''] = (way.at(-1) ?? '').split('/');
    expect(why).toContain(
      `kubectl -n default ${cause.object.kind === 'Job' ? 'logs' : 'describe'} ${at.toLowerCase()}`,
    );
    const line = /<p id="cause">(.*?)<\/p>/s.exec(text)?.[1] ?? '';
    expect(line).toContain(`href="/resources/${kind}/default/${name}"`);
    expect(visibleText(line)).toContain(`→ ${at}`);
    expect(await printed('trace', 'oscp/cloud')).toMatch(new RegExp(`${kind}/${name} .*\n {9}. ${at}\n`));
  },
);

describe('one that waits for Placement, and Nova with it', () => {
  beforeAll(
    () =>
      holdUp(
        'pod-not-ready:cloud-placement-api',
        () => causeOf('OpenStackControlPlane', 'cloud')?.kind === 'Placement',
      ),
    60_000,
  );
  afterAll(() => pages.close());

  it('follows the way over several resources', async () => {
    const { body } = await ask('/api/v1/resources/Nova/default/cloud-nova/why');
    expect(body).toMatchObject({
      message: mentioning('Placement/cloud-placement', waitingFor('Placement', 'cloud-placement')),
      cause: {
        through: [{ kind: 'Placement', name: 'cloud-placement' }],
        message: mentioning('Deployment/cloud-placement-api', 0, 1),
        object: { kind: 'Deployment', name: 'cloud-placement-api' },
      },
    });
    expect(await printed('trace', 'oscp/cloud')).toMatch(
      /CoreServicesReady\n[^]*◷ Nova\/cloud-nova .*\n {9}▶ Placement\/cloud-placement .*\n$/,
    );
    expect(stableText(await printed('trace', 'oscp/cloud'))).toMatchSnapshot();
    const { body: of } = await ask('/api/v1/resources/Placement/default/cloud-placement/why');
    expect(of['blocks']).toEqual([
      { kind: 'Nova', name: 'cloud-nova' },
      { kind: 'OpenStackControlPlane', name: 'cloud' },
    ]);
    expect(of).not.toHaveProperty('cause');
  });

  it('shows them step by step, with who waits for whom and what is not made yet', async () => {
    const services = async (path = whole) => /id="services">(.*?<\/h2>.*?)<h2/s.exec((await ask(path)).text)?.[1] ?? '';
    const text = visibleText(await services());
    expect(text).toMatch(/\b7\D+9\D+CoreServices\b/);
    expect(text).toMatch(/1\. InfrastructureReady \D*4\D+4/);
    expect(text).toMatch(/3\. CoreServicesReady \D*2\D+4/);
    expect(stableText(text)).toMatchSnapshot();
    expect(text).toMatch(/Nova\/cloud-nova [^/]*Placement\/cloud-placement/);
    await cloud.apply('OpenStackControlPlane', 'other', { ovnNetwork: {}, mariadb: { replicas: 0 } });
    await cloud.clock.advance(10_000);
    const other = visibleText(await services(whole.replace('/cloud', '/other')));
    expect(other).toMatch(/2\. IdentityReady \D*Keystone\/other-keystone/);
    expect(other.slice(other.indexOf('2. IdentityReady'))).toMatchSnapshot();
    const trace = await printed('trace', 'oscp/other');
    expect(trace).toContain('   IdentityReady\n        Keystone/other-keystone  ');
    expect(trace.slice(trace.indexOf('IdentityReady\n'))).toMatchSnapshot();
  });

  it('says in its children what each says, and in the dependencies that it is made of them', async () => {
    const { items } = (await ask(`/api/v1${whole}/children`)).body as { items: object[] };
    expect(items).toHaveLength(9);
    expect(items).toContainEqual({
      kind: 'Nova',
      name: 'cloud-nova',
      health: 'waiting',
      message: waitingFor('Nova', 'cloud-nova'),
    });
    const { uses } = (await ask('/api/v1/dependencies')).body as { uses: object[] };
    expect(uses).toContainEqual({
      from: 'OpenStackControlPlane/default/cloud',
      to: 'Placement/default/cloud-placement',
      waits: true,
      exists: true,
      owned: true,
    });
  });

  it('names nobody whom the reader may not see', async () => {
    access = () => Promise.resolve({ ...everything, sees: (kind) => kind !== 'Placement' });
    const { text } = await ask(whole);
    expect(text).not.toContain('/resources/Placement/');
    expect(visibleText(text)).toMatch(/\b7\D+8\D+CoreServices\b/);
    expect((await ask(`/api/v1${whole}/why`)).body).not.toHaveProperty('cause');
    expect(JSON.stringify((await ask(`/api/v1${whole}/children`)).body)).not.toContain('"Placement"');
    expect(JSON.stringify((await ask('/api/v1/dependencies')).body)).not.toContain('Placement/default');
  });
});
