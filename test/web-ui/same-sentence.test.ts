import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { run } from '../../src/cli/run.ts';
import { Builtin } from '../../src/kube/object.ts';
import type { Status } from '../../src/machines/engine/status/stored.ts';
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
const notACA = await signedBy(await anAuthority(), ['example.org']);
const ended = await anAuthority(Date.parse('2020-02-03'));

interface ExpectedCause {
  readonly reason: string;
  /** `Kind/name` of the involved object, or a prefix of it. The message must include it too. */
  readonly object: string;
  /** Data that the message must include. */
  readonly data: readonly string[];
}

/** What holds a resource, and the true cause: the object, and what is the matter with it. Of a Keystone unless said. */
const causes: readonly [
  what: string,
  hold: (stage: Stage) => Promise<unknown>,
  cause: ExpectedCause,
  kind?: string,
  name?: string,
][] = [
  [
    'an image that is not there',
    fault('image-missing:db-sync'),
    { reason: 'ImagePullBackOff', object: 'Pod/keystone-db-sync-', data: ['Job/keystone-db-sync', 'ImagePullBackOff'] },
  ],
  [
    'an API that crashes',
    fault('pod-crash:api'),
    { reason: 'CrashLoopBackOff', object: 'Pod/keystone-api-', data: ['Deployment/keystone-api', 'CrashLoopBackOff'] },
  ],
  [
    'an API that does not answer',
    fault('pod-not-ready:api'),
    { reason: 'RollingOut', object: 'Deployment/keystone-api', data: ['0', '1'] },
  ],
  [
    'a Job that fails',
    fault('job-fail:db-sync'),
    { reason: 'JobFailed', object: 'Job/keystone-db-sync', data: ['Pod/keystone-db-sync-'] },
  ],
  [
    'a Job that hangs',
    fault('job-hang:db-create'),
    { reason: 'JobRunning', object: 'Job/keystone-db-create', data: [] },
  ],
  [
    'a MariaDB that is not there',
    (stage) => stage.apply('Keystone'),
    { reason: 'DependencyNotReady', object: 'MariaDB/mariadb', data: [] },
  ],
  [
    'a Memcached that is not there',
    async (stage) => {
      await stage.apply('MariaDB');
      await stage.apply('Keystone');
    },
    { reason: 'DependencyNotReady', object: 'Memcached/memcached', data: [] },
  ],
  [
    'a MariaDB whose image is not there',
    fault('image-missing:server'),
    { reason: 'DependencyNotReady', object: 'MariaDB/mariadb', data: ['StatefulSet/mariadb', 'ImagePull'] },
  ],
  [
    'a Secret that nobody has made',
    async (stage) => {
      await stage.apply('MariaDB');
      await stage.apply('Memcached');
      await stage.apply('Keystone', 'keystone', { adminPasswordSecretName: 'site-admin' });
    },
    { reason: 'SecretNotFound', object: 'Secret/site-admin', data: ['spec.adminPasswordSecretName', 'password'] },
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
    { reason: 'SecretKeyNotFound', object: 'Secret/site-admin', data: ['password'] },
  ],
  [
    'an issuer without cert-manager',
    signed({ issuerRef: { name: 'site' } }),
    { reason: 'CRDNotInstalled', object: 'Certificate', data: ['cert-manager'] },
  ],
  [
    'an authority that is not there',
    signed({ caSecretName: 'mine' }),
    { reason: 'SecretNotFound', object: 'Secret/mine', data: ['spec.tls.caSecretName'] },
  ],
  [
    'an authority that is none',
    signed({ caSecretName: 'mine' }, notACA),
    { reason: 'CertificateInvalid', object: 'Secret/mine', data: ['CN=member'] },
  ],
  [
    'an authority that has ended',
    signed({ caSecretName: 'mine' }, { 'tls.crt': ended.certificate, 'tls.key': ended.key }),
    { reason: 'CertificateExpired', object: 'Secret/mine', data: ['2020-02-03'] },
  ],
  [
    'a service of a control plane whose image is not there',
    async (stage) => {
      stage.world.faults.begin('image-missing:cloud-neutron-server');
      await stage.apply('OpenStackControlPlane', 'cloud', { ovnNetwork: {}, nova: { virtType: 'fake' } });
    },
    {
      reason: 'NotReady',
      object: 'Neutron/cloud-neutron',
      data: ['Deployment/cloud-neutron-server', 'Pod/', 'ImagePull'],
    },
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
      const status = (): Partial<Status> => stage.cr(kind, name)?.['status'] ?? {};
      const hasCause = (): boolean => {
        const { cause: found, waitingFor = '' } = status();
        return (
          found?.reason === cause.reason &&
          `${found.kind}/${found.name}`.startsWith(cause.object) &&
          [cause.object, ...cause.data].every((part) => waitingFor.includes(part))
        );
      };
      await until(`the status reports ${JSON.stringify(cause)}`, hasCause);
      const path = `/resources/${kind}/openstack/${name}`;
      await page.goto(stage.url + path);
      const said = async (): Promise<string[]> => {
        let printed = '';
        const place = { client: stage.world.client(), clock: systemClock, namespace: 'openstack' };
        await run(
          ['why', kind, name],
          cliFor(place, (text) => void (printed += text)),
        );
        const fromApi = await stage.message(path);
        return [
          status().waitingFor ?? '',
          fromApi,
          await page.locator('#message').innerText(),
          printed.split('\n')[1] ?? '',
        ];
      };
      // A back-off changes the words from time to time: they have to agree, and to be of the cause, at one and the same moment.
      let last: string[] = [];
      await until('all say the same', async () => new Set((last = await said())).size === 1 && hasCause()).catch(
        (error: unknown) => {
          expect(last).toEqual(last.map(() => last[0]));
          throw error;
        },
      );
    } finally {
      await context.close();
      await stage.close();
    }
  },
);
