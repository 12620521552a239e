import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { runCli } from '../../src/cli/run.ts';
import { Builtin } from '../../src/kube/object.ts';
import type { CustomResourceStatus } from '../../src/machines/engine/status/stored.ts';
import { systemClock } from '../../src/runtime/system.ts';
import { createTestCa, issueTestTlsSecretData } from '../support/certificates.ts';
import { createTestCli } from '../support/cli.ts';
import { openBrowser, openMonitoredPage, WebUiHarness, waitUntil } from './stage.ts';

let browser: Browser;
beforeAll(async () => {
  browser = await openBrowser();
});
afterAll(() => browser.close());

const applyKeystoneStack = async (harness: WebUiHarness): Promise<void> => {
  for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await harness.apply(kind);
};
const withFault =
  (name: string) =>
  async (harness: WebUiHarness): Promise<void> => {
    harness.world.faults.inject(name);
    await applyKeystoneStack(harness);
  };

const withTls =
  (tls: object, secretData?: Readonly<Record<string, string>>) =>
  async (harness: WebUiHarness): Promise<void> => {
    const metadata = { namespace: 'openstack', name: 'mine' };
    const data = Object.fromEntries(Object.entries(secretData ?? {}).map(([key, text]) => [key, btoa(text)]));
    if (secretData !== undefined)
      await harness.world
        .client({ manager: 'kubectl' })
        .create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata, data });
    await harness.apply('Keystone', 'keystone', { tls });
  };
const notACA = await issueTestTlsSecretData(await createTestCa(), ['example.org']);
const expiredCA = await createTestCa(Date.parse('2020-02-03'));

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
  arrange: (harness: WebUiHarness) => Promise<unknown>,
  cause: ExpectedCause,
  kind?: string,
  name?: string,
][] = [
  [
    'an image that is not there',
    withFault('image-missing:db-sync'),
    { reason: 'ImagePullBackOff', object: 'Pod/keystone-db-sync-', data: ['Job/keystone-db-sync', 'ImagePullBackOff'] },
  ],
  [
    'an API that crashes',
    withFault('pod-crash:api'),
    { reason: 'CrashLoopBackOff', object: 'Pod/keystone-api-', data: ['Deployment/keystone-api', 'CrashLoopBackOff'] },
  ],
  [
    'an API that does not answer',
    withFault('pod-not-ready:api'),
    { reason: 'RollingOut', object: 'Deployment/keystone-api', data: ['0', '1'] },
  ],
  [
    'a Job that fails',
    withFault('job-fail:db-sync'),
    { reason: 'JobFailed', object: 'Job/keystone-db-sync', data: ['Pod/keystone-db-sync-'] },
  ],
  [
    'a Job that hangs',
    withFault('job-hang:db-create'),
    { reason: 'JobRunning', object: 'Job/keystone-db-create', data: [] },
  ],
  [
    'a MariaDB that is not there',
    (harness) => harness.apply('Keystone'),
    { reason: 'DependencyNotReady', object: 'MariaDB/mariadb', data: [] },
  ],
  [
    'a Memcached that is not there',
    async (harness) => {
      await harness.apply('MariaDB');
      await harness.apply('Keystone');
    },
    { reason: 'DependencyNotReady', object: 'Memcached/memcached', data: [] },
  ],
  [
    'a MariaDB whose image is not there',
    withFault('image-missing:server'),
    { reason: 'DependencyNotReady', object: 'MariaDB/mariadb', data: ['StatefulSet/mariadb', 'ImagePull'] },
  ],
  [
    'a Secret that nobody has made',
    async (harness) => {
      await harness.apply('MariaDB');
      await harness.apply('Memcached');
      await harness.apply('Keystone', 'keystone', { adminPasswordSecretName: 'site-admin' });
    },
    { reason: 'SecretNotFound', object: 'Secret/site-admin', data: ['spec.adminPasswordSecretName', 'password'] },
  ],
  [
    'a Secret without its key',
    async (harness) => {
      const metadata = { namespace: 'openstack', name: 'site-admin' };
      await harness.world
        .client({ manager: 'kubectl' })
        .create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata, data: { other: 'eA==' } });
      await harness.apply('MariaDB');
      await harness.apply('Memcached');
      await harness.apply('Keystone', 'keystone', { adminPasswordSecretName: 'site-admin' });
    },
    { reason: 'SecretKeyNotFound', object: 'Secret/site-admin', data: ['password'] },
  ],
  [
    'an issuer without cert-manager',
    withTls({ issuerRef: { name: 'site' } }),
    { reason: 'CRDNotInstalled', object: 'Certificate', data: ['cert-manager'] },
  ],
  [
    'an authority that is not there',
    withTls({ caSecretName: 'mine' }),
    { reason: 'SecretNotFound', object: 'Secret/mine', data: ['spec.tls.caSecretName'] },
  ],
  [
    'an authority that is none',
    withTls({ caSecretName: 'mine' }, notACA),
    { reason: 'CertificateInvalid', object: 'Secret/mine', data: ['CN=member'] },
  ],
  [
    'an authority that has ended',
    withTls({ caSecretName: 'mine' }, { 'tls.crt': expiredCA.certificate, 'tls.key': expiredCA.key }),
    { reason: 'CertificateExpired', object: 'Secret/mine', data: ['2020-02-03'] },
  ],
  [
    'a service of a control plane whose image is not there',
    async (harness) => {
      harness.world.faults.inject('image-missing:cloud-neutron-server');
      await harness.apply('OpenStackControlPlane', 'cloud', { ovnNetwork: {}, nova: { virtType: 'fake' } });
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
  async (_, arrange, cause, kind = 'Keystone', name = 'keystone') => {
    const harness = await WebUiHarness.open();
    const { page, context } = await openMonitoredPage(browser);
    try {
      await arrange(harness);
      const status = (): Partial<CustomResourceStatus> => harness.cr(kind, name)?.['status'] ?? {};
      const hasCause = (): boolean => {
        const { cause: found, waitingFor = '' } = status();
        return (
          found?.reason === cause.reason &&
          `${found.kind}/${found.name}`.startsWith(cause.object) &&
          [cause.object, ...cause.data].every((part) => waitingFor.includes(part))
        );
      };
      await waitUntil(`the status reports ${JSON.stringify(cause)}`, hasCause);
      const path = `/resources/${kind}/openstack/${name}`;
      await page.goto(harness.url + path);
      const collectMessages = async (): Promise<string[]> => {
        let printed = '';
        const cliContext = { client: harness.world.client(), clock: systemClock, namespace: 'openstack' };
        await runCli(
          ['why', kind, name],
          createTestCli(cliContext, (text) => void (printed += text)),
        );
        const fromApi = await harness.message(path);
        return [
          status().waitingFor ?? '',
          fromApi,
          await page.locator('#message').innerText(),
          printed.split('\n')[1] ?? '',
        ];
      };
      // A back-off changes the words from time to time: they have to agree, and to be of the cause, at one and the same moment.
      let last: string[] = [];
      await waitUntil(
        'all say the same',
        async () => new Set((last = await collectMessages())).size === 1 && hasCause(),
      ).catch((error: unknown) => {
        expect(last).toEqual(last.map(() => last[0]));
        throw error;
      });
    } finally {
      await context.close();
      await harness.close();
    }
  },
);
