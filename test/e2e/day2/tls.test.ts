import { execFile, execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { TlsSpec } from '../../../src/machines/openstack/config/spec-fields.ts';
import { dumpClusterState } from '../support/dump.ts';
import { applyObject, getObject, kubectl, listObjects, waitFor } from '../support/kubectl.ts';
import {
  expectRecoveryFrom,
  waitForStableReady,
  formatDisruptionReport,
  type Disruption,
} from '../support/disruption.ts';
import {
  controlPlaneNamespace,
  controlPlaneName,
  expectedVerifyResults,
  runVerifyCommand,
} from '../support/minimal-control-plane.ts';
import { expectNoPlaintextCredentials } from '../smoke/plaintext.ts';
import { patchControlPlaneSpec } from '../support/control-plane.ts';
import { watchStates } from '../support/workflow-states.ts';
import { deployControlPlaneWithTraffic, listIdentityJobs } from './harness.ts';
import { expectedTlsResults, probeTlsPorts } from './ports.ts';

const apis = ['keystone', 'glance', 'placement', 'neutron', 'nova'];
/** The APIs that run with several replicas. Glance is excluded because only one Pod can mount its volume. */
const replicatedApis = apis.filter((api) => api !== 'glance');
const testCas = { first: generateCa('first'), second: generateCa('second') };
const domain = 'tls.example.org';
let gatewayCaFile: string;
const enablingStates = ['OpeningTLSPorts', 'AdvertisingTLS', 'MovingClientsToTLS', 'ClosingHTTPPorts'];
const disablingStates = ['OpeningHTTPPorts', 'MovingClientsToHTTP', 'ClosingTLSPorts'];

/**
 * These tests share one control plane with two Pods per API. It receives continuous requests, both from inside the
 * cluster and through a Gateway.
 */
describe('API TLS', () => {
  beforeAll(async () => {
    gatewayCaFile = execFileSync('bash', ['cluster/gateway.sh', domain], { encoding: 'utf8' }).trim();
    execFileSync('bash', ['cluster/cert-manager.sh']);
    // All services add surge Pods at the same time. With the default CPU requests, they do not fit on a node with two cores.
    const twoSmallPods = { replicas: 2, resources: { requests: { cpu: '20m' } } };
    const replicaOverrides = Object.fromEntries(replicatedApis.map((api) => [api, twoSmallPods]));
    const endpoints = {
      public: { domains: [domain], consoles: true, gateway: { name: 'public', namespace: 'gateways' } },
    };
    const spec = { ovnNetwork: {}, ...replicaOverrides, nova: { ...twoSmallPods, virtType: 'fake' }, endpoints };
    await deployControlPlaneWithTraffic(
      { ...spec, tls: { enabled: false } },
      { caBundle: testCas.first.crt + testCas.second.crt },
    );
    for (const [caName, { crt, key }] of Object.entries(testCas)) {
      const metadata = { name: caName, namespace: controlPlaneNamespace };
      await applyObject({ apiVersion: 'v1', kind: 'Secret', metadata, stringData: { 'tls.crt': crt, 'tls.key': key } });
      await applyObject({
        apiVersion: 'cert-manager.io/v1',
        kind: 'Issuer',
        metadata,
        spec: { ca: { secretName: caName } },
      });
    }
  });
  beforeEach(({ onTestFailed }) => {
    onTestFailed(async () => console.log(await dumpClusterState([controlPlaneNamespace])), 120_000);
  });
  afterAll(() => console.log(formatDisruptionReport()));

  it('fails no request while the APIs migrate to TLS', () =>
    migrateTls({ enabled: true, caSecretName: 'first' }, 'Required'));

  it('has clients that reject invalid certificates, to the extent that their libraries validate them', async () => {
    expect(await probeTlsPorts('first')).toEqual(expectedTlsResults);
  });

  it('sends no plaintext credential over the Pod network after the migration', () =>
    expectNoPlaintextCredentials(async () => expect(await runVerifyCommand()).toEqual(expectedVerifyResults)));

  it('fails no request while the APIs migrate to a cert-manager issuer with a different CA', () =>
    disruptWithGatewayTraffic({
      description: 'CA replaced',
      change: () =>
        expectWorkflow('CARollover', ['DistributingCA', 'ReplacingCertificates', 'RemovingOldCA'], async () => {
          await patchControlPlaneSpec({ tls: { caSecretName: null, issuerRef: { name: 'second' } } });
          await waitForAllApis('to trust only the new CA', (tls) => tls?.caBundle === testCas.second.crt);
        }),
    }));

  it('fails no request while every certificate is renewed', () =>
    disruptWithGatewayTraffic({
      description: 'every certificate renewed',
      change: () => Promise.all(apis.map(renewCertificate)),
    }));

  it('disables TLS with one replica of each API, using a surge Pod', async () => {
    await patchControlPlaneSpec(Object.fromEntries(replicatedApis.map((api) => [api, { replicas: 1 }])));
    await waitForStableReady(180);
    await migrateTls({ enabled: false, issuerRef: null }, undefined);
  });

  it('enables TLS again while the previous certificates still exist', () =>
    migrateTls({ enabled: true, caSecretName: 'first' }, 'Required'));
});

/** Enables or disables TLS and waits until every API has reached `targetMode`. */
function migrateTls(tls: object, targetMode: string | undefined): Promise<void> {
  return disruptWithGatewayTraffic({
    description: `TLS of the APIs: ${targetMode ?? 'none'}`,
    change: () =>
      expectWorkflow('TLSMigration', targetMode === undefined ? disablingStates : enablingStates, async () => {
        await patchControlPlaneSpec({ tls });
        await waitForAllApis(`to be in mode ${targetMode}`, (current) => current?.mode === targetMode);
      }),
    reruns: ['keystone-bootstrap', ...apis.slice(1).flatMap(listIdentityJobs)],
    // Ignore the endpoint URLs when comparing the Keystone catalog before and after, because switching TLS changes
    // them.
    ignoredData: /https?:\/\/\S+\.svc:\d+/g,
  });
}

/**
 * Runs `change` and waits until a workflow of the control plane is idle again. Expects a watch to show exactly `states`
 * in between, and no custom resource to report Degraded.
 */
async function expectWorkflow(workflow: string, states: readonly string[], change: () => Promise<void>): Promise<void> {
  const controlPlane = `OpenStackControlPlane/${controlPlaneName}`;
  const watch = await watchStates(controlPlaneNamespace, ['oscp', ...apis], async ({ statesOf }) => {
    await change();
    await waitFor(`${workflow} to finish`, 300, () => {
      const seen = statesOf(controlPlane, workflow);
      return Promise.resolve(seen.length > 1 && seen.at(-1) === 'Idle');
    });
  });
  expect(watch.statesOf(controlPlane, workflow)).toEqual(['Idle', ...states, 'Idle']);
  expect(watch.degraded()).toEqual([]);
}

/**
 * Requests a renewal in the same way as `cmctl renew`, and waits until the API's Secret contains the new certificate.
 */
async function renewCertificate(api: string): Promise<void> {
  const readServedCertificate = async () =>
    JSON.stringify(
      (await getObject(controlPlaneNamespace, 'secret', `${controlPlaneName}-${api}-internal-tls`))?.['data'],
    );
  const before = await readServedCertificate();
  const value = { type: 'Issuing', status: 'True', reason: 'ManuallyTriggered', lastTransitionTime: new Date() };
  const jsonPatch = JSON.stringify([{ op: 'add', path: '/status/conditions/-', value }]);
  await kubectl([
    'patch',
    '-n',
    controlPlaneNamespace,
    `certificate/${controlPlaneName}-${api}-issued-tls`,
    '--subresource=status',
    '--type=json',
    '-p',
    jsonPatch,
  ]);
  await waitFor(`a new certificate for ${api}`, 60, async () => (await readServedCertificate()) !== before);
}

async function disruptWithGatewayTraffic(disruption: Disruption): Promise<void> {
  const stopRequests = new AbortController();
  const failed: string[] = [];
  let count = 0;
  const curl = ['netns', 'exec', 'oso-external', 'curl', '-sSf', '-m', '60', '--cacert', gatewayCaFile];
  const requestLoops = replicatedApis.map(async (api) => {
    for (; !stopRequests.signal.aborted; count++) {
      await promisify(execFile)('ip', [...curl, `https://${api}.${domain}/`]).catch(({ stderr }: { stderr: string }) =>
        failed.push(`${new Date().toISOString()} ${api}: ${stderr.trim()}`),
      );
      await pause(1000);
    }
  });
  try {
    await expectRecoveryFrom({ ...disruption, mayFail: ['glance', 'image download'], timeoutSeconds: 400 });
  } finally {
    stopRequests.abort();
    await Promise.all(requestLoops);
    console.log(
      [`through the gateway: ${failed.length} of ${count} requests failed`, ...failed.slice(0, 10)].join('\n'),
    );
  }
  expect(failed).toEqual([]);
}

async function waitForAllApis(description: string, predicate: (tls: TlsSpec['tls']) => boolean): Promise<void> {
  const isTrueForAll = async () =>
    (await listObjects(controlPlaneNamespace, apis.join())).every(({ spec }) => predicate((spec as TlsSpec).tls));
  await waitFor(`every API ${description}`, 600, isTrueForAll, 2000);
}

function generateCa(caName: string) {
  const folder = mkdtempSync(join(tmpdir(), 'authority-'));
  const usage = ['-addext', 'keyUsage=critical,keyCertSign'];
  const args = ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-subj', `/CN=${caName}`, ...usage];
  execFileSync('openssl', [...args, '-keyout', 'ca.key', '-out', 'ca.crt'], { cwd: folder, stdio: 'pipe' });
  const [crt = '', key = ''] = ['ca.crt', 'ca.key'].map((file) => readFileSync(join(folder, file), 'utf8'));
  return { crt, key };
}
