/** The settings that a site supplies in its own Secrets, `extraConfig[].secretName` and the CA bundle, and JSON logs. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { createTestCa } from '../../../../test/support/certificates.ts';
import { startComputeCluster } from '../../../../test/support/compute-cluster.ts';
import {
  conditionOf,
  createReadyCluster,
  isReady,
  keystoneStack,
  namespace,
} from '../../../../test/support/test-cluster.ts';
import { asWorkload, Builtin, type KubeObject } from '../../../kube/object.ts';
import { Label } from '../../engine/annotations.ts';
import { failWith } from '../../../tools/sandbox/nodes/behavior.ts';

const [ca, otherCA] = await Promise.all([createTestCa(), createTestCa()]);
const secret = (name: string, stringData: object) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { namespace, name },
  stringData,
});
const option = { file: 'keystone.conf', section: 'plugin', key: 'api_key', secretName: 'site' };
const spec = { extraConfig: [option], caBundleSecretName: 'site' };
const site = secret('site', { api_key: 'hunter2 $admin_token', 'ca.crt': `Site CA\n${ca.certificate}` });
const isCheck = ({ metadata }: KubeObject) => metadata.labels?.[Label.component] === 'config-check';

async function startKeystone(initial: object = spec) {
  const stack = [...keystoneStack.slice(0, 2), ['Keystone', 'keystone', initial] as const];
  const cluster = await createReadyCluster(stack, { secrets: initial === spec ? [site] : [] });
  await cluster.start();
  onTestFinished(cluster.stop);
  const keystone = () => cluster.cr('Keystone', 'keystone');
  const waitFor = (condition: () => boolean) => cluster.waitFor(condition, 900_000);
  const api = () => cluster.get(Builtin.Deployment, 'keystone-api');
  const snapshot = () => [
    cluster.readSecret('keystone-config', 'keystone.conf'),
    cluster.readSecret('keystone-ca-bundle', 'site.crt'),
    api()?.spec?.template,
  ];
  return {
    ...cluster,
    keystone,
    waitFor,
    api,
    snapshot,
    setSecret: (stringData: object) => cluster.admin.mergePatch(Builtin.Secret, site.metadata, { stringData }),
    /** Waits for the reason, and expects that a deleted Deployment and configuration return as they were. */
    expectRepairsDuring: async (reason: string, before: unknown) => {
      await waitFor(() => conditionOf(keystone(), 'Ready')?.reason === reason);
      await cluster.admin.delete(Builtin.Secret, { namespace, name: 'keystone-config' });
      await cluster.admin.delete(Builtin.Deployment, { namespace, name: 'keystone-api' });
      await cluster.clock.advance(300_000);
      expect([snapshot(), api()?.status?.readyReplicas]).toEqual([before, 1]);
      expect(conditionOf(keystone(), 'Ready')?.reason).toBe(reason);
      return conditionOf(keystone(), 'Ready')?.message;
    },
  };
}

describe('a Secret in use', () => {
  it.each([
    [{ api_key: 'hunter3' }, 'config', 'keystone.conf', '[plugin]\napi_key = hunter3\n'],
    [{ 'ca.crt': otherCA.certificate }, 'ca-bundle', 'site.crt', otherCA.certificate],
  ])('restarts the Pods once for a new value (%#)', async (data, name, key, expected) => {
    const { readSecret, api, setSecret, waitFor, keystone, world, clock } = await startKeystone();
    expect(readSecret('keystone-config', 'keystone.conf')).toMatch(
      /^log_options = false$.*^api_key = hunter2 \$\$admin_token$/ms,
    );
    const generation = api()?.metadata.generation ?? 0;
    await setSecret(data);
    await waitFor(() => readSecret(`keystone-${name}`, key).includes(expected) && isReady(keystone()));
    await clock.advance(300_000);
    expect(api()?.metadata.generation).toBe(generation + 1);
    const { ConfigMap, Event, Job, Pod, Deployment } = Builtin;
    const visible = [ConfigMap, Event, Job, Pod, Deployment].map((type) => world.api.store.list(type, namespace));
    expect(JSON.stringify([visible, keystone()])).not.toContain('hunter');
  });

  it.each([
    ['extraConfig[0].secretName', 'line break', { api_key: 'a\n[token]\nprovider = other' }],
    ['caBundleSecretName', 'PEM', { 'ca.crt': 'text' }],
    ['caBundleSecretName', 'private key', { 'ca.crt': ca.certificate + ca.key }],
    ['caBundleSecretName', 'damaged', { 'ca.crt': ca.certificate + ca.certificate.replace(/\nMII.*\n/, '\n') }],
  ])('is reported as invalid for %s (%s), and delays no repair', async (field, problem, data) => {
    const { setSecret, snapshot, expectRepairsDuring } = await startKeystone();
    const before = snapshot();
    await setSecret(data);
    const message = await expectRepairsDuring('SecretInvalid', before);
    for (const part of [`spec.${field}`, problem]) expect(message).toContain(part);
  });

  it('is reported as missing, and delays no repair or edit', async () => {
    const { admin, apply, api, snapshot, expectRepairsDuring, waitFor, keystone, readSecret } = await startKeystone();
    const before = snapshot();
    await admin.delete(Builtin.Secret, site.metadata);
    await expectRepairsDuring('SecretNotFound', before);
    const debug = { file: option.file, section: 'DEFAULT', key: 'debug', value: 'true' };
    await apply('Keystone', 'keystone', { ...spec, extraConfig: [debug, option], replicas: 2 });
    await waitFor(
      () =>
        api()?.status?.readyReplicas === 2 && readSecret('keystone-config', 'keystone.conf').includes('debug = true'),
    );
    await admin.create(Builtin.Secret, site);
    await waitFor(() => isReady(keystone()));
  });

  it('does not reach the Pods with a value that the check rejects, and delays no repair', async () => {
    const { setSecret, snapshot, expectRepairsDuring, world, waitFor, readSecret, keystone } = await startKeystone();
    const before = snapshot();
    const log = "option 'api_key' in section [plugin] must be a valid integer value";
    const reset = world.overridePodBehavior(isCheck, failWith('badOption', { outcome: 'rejected', message: log }));
    await setSecret({ api_key: 'hunter3' });
    await expectRepairsDuring('ExtraConfigInvalid', before);
    reset();
    await setSecret({ api_key: '7' });
    await waitFor(() => readSecret('keystone-config', 'keystone.conf').includes('api_key = 7') && isReady(keystone()));
  });

  it('leaves no copy after its fields are removed', async () => {
    const { apply, waitFor, get, keystone, api } = await startKeystone();
    await apply('Keystone', 'keystone', { extraConfig: [], caBundleSecretName: undefined });
    const copies = () =>
      ['secret-options', 'extra-config', 'ca-bundle'].map((id) => get(Builtin.Secret, `keystone-${id}`));
    await waitFor(() => copies().every((each) => each === undefined) && isReady(keystone()));
    expect(JSON.stringify(api())).not.toContain('ca-bundle');
  });
});

it.each([{ extraConfig: [option] }, { caBundleSecretName: 'site' }])(
  'holds the edit %j until its Secret has the key, and delays no repair',
  async (edit) => {
    const { admin, apply, snapshot, expectRepairsDuring, setSecret, waitFor, keystone } = await startKeystone({});
    const before = snapshot();
    await apply('Keystone', 'keystone', edit);
    await expectRepairsDuring('SecretNotFound', before);
    await admin.create(Builtin.Secret, secret('site', { other: 'a' }));
    await expectRepairsDuring('SecretKeyNotFound', before);
    await setSecret(site.stringData);
    await waitFor(() => isReady(keystone()));
    expect(snapshot()).not.toEqual(before);
  },
);

it('quotes the message of a JSON record when a Pod crashes', async () => {
  const { world, apply, waitFor, keystone } = await startKeystone();
  const message = 'The plugin rejects "hunter2 $admin_token"';
  const log = `{"message": ${JSON.stringify(message)}, "levelname": "ERROR", "pathname": "${'/a'.repeat(500)}", "traceback": null, "extra": {}}\n`;
  world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('keystone-api'), { crash: true, log });
  await apply('Keystone', 'keystone', { ...spec, logFormat: 'JSON' });
  await waitFor(() => conditionOf(keystone(), 'Ready')?.message.endsWith('ERROR The plugin rejects "***"') === true);
});

it('a control plane adds all settings in one edit with the external servers that need them', async () => {
  const { admin, change, waitFor, controlPlane, world, get, readSecret, clock, stop } = await startComputeCluster();
  onTestFinished(stop);
  await admin.create(Builtin.Secret, site);
  await admin.create(Builtin.Secret, secret('broker', { transport_url: 'rabbit://a:b@broker.example.org:5671/nova' }));
  const group = { name: 'default', extraConfig: [{ ...option, file: 'nova.conf' }] };
  await change({
    caBundleSecretName: 'site',
    logFormat: 'JSON',
    nova: { messageQueue: { secretName: 'broker' } },
    nodeGroups: [group],
  });
  await clock.advance(10_000);
  await waitFor(() => isReady(controlPlane()));
  await clock.advance(60_000);

  const workloads = [Builtin.Deployment, Builtin.StatefulSet, Builtin.DaemonSet].flatMap((type) =>
    world.api.store.list(type, namespace).flatMap((each) => asWorkload(each) ?? []),
  );
  const withoutBundle = workloads.filter((each) => !JSON.stringify(each.spec).includes('/etc/ca-bundle/site.crt'));
  expect(
    new Set(withoutBundle.map(({ metadata }) => metadata.name.replace(/^c-(ovn|nova-drain-guard).*/, 'c-$1'))),
  ).toEqual(
    new Set([
      'c-mariadb',
      'c-rabbitmq',
      'c-memcached',
      'c-ovn',
      'c-nova-drain-guard',
      'c-nova-libvirt',
      'c-neutron-metadata-agent',
    ]),
  );
  const claim = JSON.stringify(get(Builtin.Job, 'c-nova-broker-claim'));
  expect([claim.includes('join_ca_bundle'), claim.includes('c-nova-ca-bundle')]).toEqual([true, false]);
  const compute = readSecret('c-nova-node-config', 'nova-compute.conf');
  for (const line of ['use_json = true', 'ssl_ca_file = /etc/ca-bundle/site.crt', 'api_key = hunter2'])
    expect(compute).toContain(line);
  expect(readSecret('c-nova-config', 'nova.conf')).not.toContain('hunter2');
  expect(readSecret('c-neutron-config', 'neutron.conf')).toContain('ssl_ca_file = /etc/openstack/messaging.crt');
  expect(readSecret('c-neutron-node-config', 'neutron_ovn_metadata_agent.ini')).toContain('use_json = true');
});
