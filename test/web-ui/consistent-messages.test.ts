import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { runCli } from '../../src/tools/cli/run.ts';
import { Builtin } from '../../src/kube/object.ts';
import type { CustomResourceStatus } from '../../src/machines/engine/status/stored-status.ts';
import { systemClock } from '../../src/runtime/system.ts';
import { createTestCa, issueTestTlsSecretData } from '../support/certificates.ts';
import { createTestCli, renewOperatorLease } from '../support/cli.ts';
import { openBrowser, openMonitoredPage, WebUiHarness, waitUntil } from './harness.ts';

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
  /**
   * The `Kind/name` of the object that blocks the resource, or a prefix of it. The status message must include this
   * text.
   */
  readonly object: string;
  /** The facts, such as names and values, that the status message must include. */
  readonly data: readonly string[];
}

/**
 * Situations that block a resource, each with the expected cause. The resource is a Keystone unless the row sets
 * `kind`.
 */
const causes: readonly [
  description: string,
  arrange: (harness: WebUiHarness) => Promise<unknown>,
  cause: ExpectedCause,
  kind?: string,
  name?: string,
][] = [
  [
    'a missing image',
    withFault('image-missing:db-sync'),
    { reason: 'ImagePullBackOff', object: 'Pod/keystone-db-sync-', data: ['Job/keystone-db-sync', 'ImagePullBackOff'] },
  ],
  [
    'an API that crashes',
    withFault('pod-crash:api'),
    { reason: 'CrashLoopBackOff', object: 'Pod/keystone-api-', data: ['Deployment/keystone-api', 'CrashLoopBackOff'] },
  ],
  [
    'an API that does not respond',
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
    'a missing MariaDB',
    (harness) => harness.apply('Keystone'),
    { reason: 'DependencyNotReady', object: 'MariaDB/mariadb', data: [] },
  ],
  [
    'a missing Memcached',
    async (harness) => {
      await harness.apply('MariaDB');
      await harness.apply('Keystone');
    },
    { reason: 'DependencyNotReady', object: 'Memcached/memcached', data: [] },
  ],
  [
    'a MariaDB with a missing image',
    withFault('image-missing:server'),
    { reason: 'DependencyNotReady', object: 'MariaDB/mariadb', data: ['StatefulSet/mariadb', 'ImagePull'] },
  ],
  [
    'a missing Secret',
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
    'a missing CA',
    withTls({ caSecretName: 'mine' }),
    { reason: 'SecretNotFound', object: 'Secret/mine', data: ['spec.tls.caSecretName'] },
  ],
  [
    'a certificate that is not a CA',
    withTls({ caSecretName: 'mine' }, notACA),
    { reason: 'CertificateInvalid', object: 'Secret/mine', data: ['CN=member'] },
  ],
  [
    'an expired CA',
    withTls({ caSecretName: 'mine' }, { 'tls.crt': expiredCA.certificate, 'tls.key': expiredCA.key }),
    { reason: 'CertificateExpired', object: 'Secret/mine', data: ['2020-02-03'] },
  ],
  [
    'a control plane service with a missing image',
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
  'the web UI, API and CLI report the same, correct cause for %s',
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
        await renewOperatorLease(harness.world.client({ manager: 'test' }), systemClock);
        await runCli(
          ['why', kind, name],
          createTestCli(cliContext, (text) => void (printed += text)),
        );
        const fromApi = await harness.message(path);
        return [
          status().waitingFor ?? '',
          fromApi,
          // The page shows the times in a message in the local format.
          await page.locator('#message').evaluate(({ childNodes }) =>
            [...childNodes]
              .map((node) => (node instanceof HTMLTimeElement ? node.dateTime : node.textContent))
              .join('')
              .trim(),
          ),
          printed.split('\n')[1] ?? '',
        ];
      };
      // Polls until all sources show the same status message with the expected cause. A single read could fail, because
      // the message changes during a back-off.
      let last: string[] = [];
      await waitUntil(
        'all sources report the same message',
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
