import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { run } from '../../src/cli/run.ts';
import { Builtin } from '../../src/kube/object.ts';
import { systemClock } from '../../src/runtime/system.ts';
import { anAuthority, signedBy } from '../support/certificates.ts';
import { cliFor } from '../support/cli.ts';
import { openBrowser, pageOn, Stage, until } from './stage.ts';

let browser: Browser;
beforeAll(async () => {
  browser = await openBrowser();
});
afterAll(() => browser.close());

const everything = async (stage: Stage): Promise<void> => {
  for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await stage.apply(kind);
};
const fault =
  (name: string) =>
  async (stage: Stage): Promise<void> => {
    stage.world.faults.begin(name);
    await everything(stage);
  };

const signed =
  (tls: object, texts?: Readonly<Record<string, string>>) =>
  async (stage: Stage): Promise<void> => {
    const metadata = { namespace: 'openstack', name: 'mine' };
    const data = Object.fromEntries(Object.entries(texts ?? {}).map(([key, text]) => [key, btoa(text)]));
    if (texts !== undefined)
      await stage.world
        .client({ manager: 'kubectl' })
        .create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata, data });
    await stage.apply('Keystone', 'keystone', { tls });
  };
const ended = anAuthority(Date.parse('2020-02-03'));

/** What holds a resource, and the true cause: the object, and what is the matter with it. Of a Keystone unless said. */
const causes: readonly [
  what: string,
  hold: (stage: Stage) => Promise<unknown>,
  cause: RegExp,
  kind?: string,
  name?: string,
][] = [
  [
    'an image that is not there',
    fault('image-missing:db-sync'),
    /^Job\/keystone-db-sync waits: Pod\/keystone-db-sync-\w+: (ErrImagePull|ImagePullBackOff) /,
  ],
  [
    'an API that crashes',
    fault('pod-crash:api'),
    /^Deployment\/keystone-api: .*Pod\/keystone-api-\S+.*CrashLoopBackOff/,
  ],
  ['an API that does not answer', fault('pod-not-ready:api'), /^Deployment\/keystone-api: 0 of 1 replicas available/],
  [
    'a Job that fails',
    fault('job-fail:db-sync'),
    /^Job\/keystone-db-sync failed \(try \d+\): Pod\/keystone-db-sync-\w+ ended with exit code 1/,
  ],
  ['a Job that hangs', fault('job-hang:db-create'), /^Job\/keystone-db-create is running/],
  ['a MariaDB that is not there', (stage) => stage.apply('Keystone'), /^MariaDB\/mariadb does not exist$/],
  [
    'a Memcached that is not there',
    async (stage) => {
      await stage.apply('MariaDB');
      await stage.apply('Keystone');
    },
    /^Memcached\/memcached does not exist$/,
  ],
  [
    'a MariaDB whose image is not there',
    fault('image-missing:server'),
    /^MariaDB\/mariadb is not Ready: StatefulSet\/mariadb: .*(ErrImagePull|ImagePullBackOff)/,
  ],
  [
    'a Secret that nobody has made',
    async (stage) => {
      await stage.apply('MariaDB');
      await stage.apply('Memcached');
      await stage.apply('Keystone', 'keystone', { adminPasswordSecretName: 'site-admin' });
    },
    /^Secret\/site-admin, named in spec\.adminPasswordSecretName, does not exist; create it with the key 'password'$/,
  ],
  [
    'a Secret without its key',
    async (stage) => {
      const metadata = { namespace: 'openstack', name: 'site-admin' };
      await stage.world
        .client({ manager: 'kubectl' })
        .create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata, data: { other: 'eA==' } });
      await stage.apply('MariaDB');
      await stage.apply('Memcached');
      await stage.apply('Keystone', 'keystone', { adminPasswordSecretName: 'site-admin' });
    },
    /^Secret\/site-admin.* has no key 'password'/,
  ],
  [
    'an issuer without cert-manager',
    signed({ issuerRef: { name: 'site' } }),
    /does not know Certificate of cert-manager/,
  ],
  [
    'an authority that is not there',
    signed({ caSecretName: 'mine' }),
    /^Secret\/mine, named in spec\.tls\.caSecretName/,
  ],
  [
    'an authority that is none',
    signed({ caSecretName: 'mine' }, signedBy(anAuthority(), ['example.org'])),
    /'CN=member' is no authority/,
  ],
  [
    'an authority that has ended',
    signed({ caSecretName: 'mine' }, { 'tls.crt': ended.certificate, 'tls.key': ended.key }),
    /has ended at 2020-02-03/,
  ],
  [
    'a service of a control plane whose image is not there',
    async (stage) => {
      stage.world.faults.begin('image-missing:cloud-neutron-server');
      await stage.apply('OpenStackControlPlane', 'cloud', { ovnNetwork: {}, nova: { virtType: 'fake' } });
    },
    /^Neutron\/cloud-neutron is not Ready: Deployment\/cloud-neutron-server: .*Pod\/\S+ (ErrImagePull|ImagePullBackOff)/,
    'OpenStackControlPlane',
    'cloud',
  ],
];

it.each(causes)(
  'page, API and command line say the same of %s, and it is the cause',
  async (_, hold, cause, kind = 'Keystone', name = 'keystone') => {
    const stage = await Stage.open();
    const { page, context } = await pageOn(browser);
    try {
      await hold(stage);
      const status = (): string =>
        (stage.cr(kind, name)?.['status'] as { waitingFor?: string } | undefined)?.waitingFor ?? '';
      await until(`it waits for ${String(cause)}, not for: ${status()}`, () => cause.test(status()));
      const path = `/instances/${kind}/openstack/${name}`;
      await page.goto(stage.url + path);
      const said = async (): Promise<string[]> => {
        let printed = '';
        const place = { client: stage.world.client(), clock: systemClock, namespace: 'openstack' };
        await run(
          ['why', kind, name],
          cliFor(place, (text) => void (printed += text)),
        );
        const { sentence } = await stage.json<{ sentence: string }>(`${path}/why`);
        return [status(), sentence, await page.locator('#sentence').innerText(), printed.split('\n')[1] ?? ''];
      };
      // A back-off changes the words from time to time: they have to agree, and to be of the cause, at one and the same moment.
      let last: string[] = [];
      await until(
        'all say the same',
        async () => new Set((last = await said())).size === 1 && cause.test(last[0] ?? ''),
      ).catch(() => expect(last).toEqual(last.map(() => last[0])));
      expect(last[0]).toMatch(cause);
    } finally {
      await context.close();
      await stage.close();
    }
  },
);
