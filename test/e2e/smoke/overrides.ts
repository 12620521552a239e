/** The settings of a site that the reference cloud is deployed with, so that their tests need no rollout. */
import { expect } from 'vitest';
import { createTestCa } from '../../support/certificates.ts';
import { readSecretData } from '../support/cluster.ts';
import { applyObject, getObject, kubectl } from '../support/kubectl.ts';
import { controlPlaneName, controlPlaneNamespace as namespace } from '../support/minimal-control-plane.ts';

const value = 'literal $(HOME) $$';

/** Options for `deployReferenceCloud`. */
export const withOverrides = {
  chartValues: ['clouds.allowedEnv={SITE_NOTE}'],
  prepare: async () => {
    const metadata = { namespace, name: 'site.files' };
    const stringData = { key: 'of the Secret\n', 'ca.crt': (await createTestCa()).certificate };
    // With KEEP_NODE, another CA would restart all services.
    if ((await getObject(namespace, 'secret', metadata.name)) === undefined)
      await applyObject({ apiVersion: 'v1', kind: 'Secret', metadata, stringData });
    await applyObject({ apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { key: 'of the ConfigMap\n' } });
    const files = [{ secretName: metadata.name }, { configMapName: metadata.name }];
    const resources = { requests: { memory: '64Mi' }, limits: { memory: '200Mi' } };
    return {
      caBundleSecretName: metadata.name,
      logFormat: 'JSON',
      overrides: [
        { targets: ['placement'], env: { SITE_NOTE: value }, files },
        { targets: ['memcached/server/memcached'], resources },
      ],
    };
  },
};

const runIn = (workload: string, container: string, script: string) =>
  kubectl([
    'exec',
    '-n',
    namespace,
    `deploy/${controlPlaneName}-${workload}`,
    '-c',
    container,
    '--',
    'sh',
    '-c',
    script,
  ]);

export async function expectOverridesInContainers(): Promise<void> {
  const script =
    'cat /etc/overrides/secrets/site.files/key /etc/overrides/configmaps/site.files/key; printenv SITE_NOTE';
  expect(await runIn('placement-api', 'placement', script)).toBe(`of the Secret\nof the ConfigMap\n${value}\n`);
  // The cache of each server is half of its limit, and at most 256 MiB.
  const readCacheSize = async (container: string) =>
    / -m (\d+) /.exec(await runIn('memcached', container, String.raw`cat /proc/[0-9]*/cmdline | tr '\0' ' '`))?.[1];
  expect([await readCacheSize('memcached'), await readCacheSize('memcached-keystone')]).toEqual(['100', '256']);
}

/** Checks the running program of one workload of each service. */
export async function expectSiteCAAndJsonLogs(): Promise<void> {
  const { 'ca.crt': ca = '' } = await readSecretData(namespace, 'site.files');
  const script = String.raw`cat $(cat /proc/[0-9]*/environ | tr '\0' '\n' | sed -n 's/^SSL_CERT_FILE=//p' | sort -u)`;
  const apis = ['keystone', 'glance', 'placement', 'nova', 'cinder', 'barbican', 'heat'].map((name) => `${name}-api`);
  for (const workload of [...apis, 'neutron-server', 'nova-conductor', 'heat-engine']) {
    const target = ['-n', namespace, `deploy/${controlPlaneName}-${workload}`];
    expect(await kubectl(['exec', ...target, '--', 'sh', '-c', script]), workload).toContain(ca.trim());
    const log = await kubectl(['logs', ...target]);
    expect(log, workload).not.toMatch(/^\d{4}-\d\d-\d\d [\d:.]+ \d+ [A-Z]+ /m);
    if (!apis.includes(workload)) expect(log, workload).toMatch(/^\{.*"levelname": /m);
  }
}
