/** Compares the validation of each field that the operator passes on with that of the Kubernetes object that gets it. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { isApiError } from '../../src/kube/errors.ts';
import { Builtin, type KubeObject, type ResourceType } from '../../src/kube/object.ts';
import { Annotation } from '../../src/machines/openstack/operator.ts';
import { mergePatch } from '../../src/tools/sandbox/json.ts';
import { ScenarioContext, valueAtPath } from '../scenarios/harness.ts';
import { startApiServerHarness } from './harness.ts';
import { getKindDefinition } from './validation-cases.ts';
import { nestAtPath } from './validation/field-cases.ts';

interface PassedField {
  /** The paths in the spec of a control plane, or of `kind`. `[]` stands for a list with one item. */
  readonly paths: readonly string[];
  readonly kind?: string;
  /** The other fields that the spec needs. */
  readonly base?: object;
  readonly receiver: (value: never) => readonly [ResourceType, object];
  /** Valid and invalid values. */
  readonly values: readonly unknown[];
  /** Values that only Kubernetes accepts, by the reason for the difference. */
  readonly stricter?: Readonly<Record<string, readonly unknown[]>>;
}

const container = { name: 'a', image: 'a' };
const pod = (spec: object, metadata = {}) =>
  [Builtin.Pod, { metadata, spec: { containers: [container], ...spec } }] as const;
const service = (spec: object, metadata = {}) =>
  [Builtin.Service, { metadata, spec: { ports: [{ port: 80 }], ...spec } }] as const;
const named =
  (type: ResourceType, fields = {}) =>
  (name: string) =>
    [type, { metadata: { name }, ...fields }] as const;
const exposedBy = (method: object) => ({ endpoints: { public: { domains: ['example.org'], ...method } } });
const withKey = (key: string) => ({ [key]: 'a' });

const names = ['a', '0', 'a.b-c', 'a'.repeat(253), 'a'.repeat(254), 'A', 'a_b', 'a/b', 'a..b', '-a'];
const keys = ['A_b.c', 'io.cilium/l2-announcer', 'Example.com/a', 'a'.repeat(63), 'a'.repeat(64), 'a/b/c', 'a b', '/a'];
const longKey = `${'a'.repeat(253)}/b`;
const labels = [...keys.map(withKey), ...['', 'A_b.c', 'a'.repeat(63), 'a'.repeat(64), 'a/b', '-'].map((a) => ({ a }))];
const annotations = [...keys.map(withKey), { a: '{"a": [1]}\n'.repeat(500) }, { a: '' }];
const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
const sizeLimit = 'the cost of CEL rules needs a size limit';

const fields: readonly PassedField[] = [
  {
    paths: ['endpoints.public.service.loadBalancerClass', 'designate.loadBalancer.className'],
    base: exposedBy({ service: { type: 'LoadBalancer' } }),
    receiver: (loadBalancerClass) => service({ type: 'LoadBalancer', loadBalancerClass }),
    values: keys,
    stricter: { [sizeLimit]: [longKey] },
  },
  {
    paths: ['cinder.resources', 'mariadb.resources', 'overrides[].resources'],
    base: { cinder: {}, ceph: { fsid: '11111111-2222-4333-8444-555555555555', monitors: ['192.0.2.1'] } },
    receiver: (resources) => pod({ containers: [{ ...container, resources }] }),
    values: [
      ...['cpu', 'memory', 'ephemeral-storage', 'storage'].flatMap((name) =>
        [0, '-1'].map((amount) => ({ requests: { [name]: amount } })),
      ),
      ...['1e9', '1.5Gi', '2GB'].map((amount) => ({ limits: { memory: amount, 'ephemeral-storage': amount } })),
      ...['1Gi', '30Gi'].map((limit) => ({
        requests: { cpu: '.5', 'ephemeral-storage': '20Gi' },
        limits: { 'ephemeral-storage': limit },
      })),
    ],
    stricter: {
      'the unit was probably forgotten': [{ limits: { memory: 512 } }, { limits: { cpu: '1Gi' } }],
      'a device plugin gives access to the host': [{ limits: { 'example.com/gpu': 1 } }],
      'no container uses huge pages': [{ limits: { cpu: 1, 'hugepages-2Mi': '2Mi' } }],
    },
  },
  {
    paths: ['tolerations', 'overrides[].tolerations'],
    receiver: (tolerations) => pod({ tolerations }),
    values: [
      { key: '', operator: 'Exists', value: '', effect: '' },
      { key: 'a', operator: '', value: 'b' },
      { key: '', operator: 'Equal' },
      { key: 'a', operator: 'Exists', value: 'b' },
      { key: 'a', value: 'a b' },
      { key: 'a', effect: 'Never' },
      ...['NoExecute', 'NoSchedule', ''].map((effect) => ({ key: 'a', effect, tolerationSeconds: 604_800 })),
      ...keys.map((key) => ({ key })),
    ].map((toleration) => [toleration]),
    stricter: {
      'every number has bounds': [-1, 1_000_001].map((tolerationSeconds) => [
        { key: 'a', effect: 'NoExecute', tolerationSeconds },
      ]),
    },
  },
  {
    paths: ['nodeSelector', 'glance.nodeSelector', 'overrides[].nodeSelector'],
    receiver: (nodeSelector) => pod({ nodeSelector }),
    values: labels,
    stricter: { [sizeLimit]: [withKey(longKey)] },
  },
  {
    paths: ['podLabels', 'serviceLabels', 'glance.podLabels', 'overrides[].serviceLabels'],
    receiver: (value) => pod({}, { labels: value }),
    values: labels,
    stricter: { 'selectors rely on the key': [withKey('app.kubernetes.io/name')] },
  },
  {
    paths: [
      'podAnnotations',
      'serviceAnnotations',
      'glance.podAnnotations',
      'overrides[].serviceAnnotations',
      'designate.loadBalancer.annotations',
      ...['ingress.annotations', 'service.annotations', 'service.apiAnnotations.nova'].map(
        (path) => `endpoints.public.${path}`,
      ),
    ],
    base: exposedBy({ service: { type: 'LoadBalancer' } }),
    receiver: (value) => service({}, { annotations: value }),
    values: annotations,
    stricter: { [sizeLimit]: [{ a: 'a'.repeat(8193) }] },
  },
  {
    paths: ['overrides[].topologyKey'],
    receiver: (topologyKey) =>
      pod({ affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey }] } } }),
    values: keys,
  },
  {
    paths: ['overrides[].priorityClassName', 'nova.nodePriorityClassName'],
    receiver: named(
      {
        group: 'scheduling.k8s.io',
        version: 'v1',
        kind: 'PriorityClass',
        plural: 'priorityclasses',
        namespaced: false,
      },
      { value: 1 },
    ),
    values: names,
  },
  {
    paths: ['overrides[].env'],
    receiver: (value: object) =>
      pod({ containers: [{ ...container, env: Object.keys(value).map((name) => ({ name })) }] }),
    values: ['TZ', 'http_proxy', '_1', '', 'A=B'].map(withKey),
    stricter: { 'the shell that starts each program drops the variable': [withKey('a.b')] },
  },
  {
    paths: ['mariadb.storage.storageClassName'],
    receiver: (storageClassName) => [Builtin.PersistentVolumeClaim, { spec: { ...claim, storageClassName } }],
    values: names,
    stricter: { 'the operator checks and expands volumes through their class': [''] },
  },
  {
    paths: ['endpoints.public.ingress.className'],
    base: exposedBy({ ingress: {} }),
    receiver: (ingressClassName) => [
      Builtin.Ingress,
      { spec: { ingressClassName, defaultBackend: { service: { name: 'a', port: { number: 80 } } } } },
    ],
    values: names,
  },
  {
    paths: ['endpoints.public.domains'],
    base: exposedBy({ ingress: {} }),
    receiver: ([domain]: string[]) => [Builtin.Ingress, { spec: { rules: [{ host: `nova.${domain}` }] } }],
    values: ['a', '0.a', 'a-b.example.org', 'xn--bcher-kva.example', 'A.org', 'a_b', 'a.', 'a..b', '*.a'].map(
      (each) => [each],
    ),
    stricter: { [sizeLimit]: [[`${'a.'.repeat(95)}org`]] },
  },
  {
    paths: ['networkPolicy.nodeCIDRs'],
    receiver: ([cidr]: string[]) => [
      Builtin.NetworkPolicy,
      { spec: { podSelector: {}, ingress: [{ from: [{ ipBlock: { cidr } }] }] } },
    ],
    values: [
      '192.0.2.0/24',
      '192.0.2.1/32',
      '0.0.0.0/0',
      '2001:db8::/64',
      '192.0.2.1',
      '192.0.2.0/33',
      '256.0.0.0/8',
      'a/8',
    ].map((each) => [each]),
  },
  {
    paths: ['endpoints.public.gateway.namespace'],
    base: exposedBy({ gateway: { name: 'a' } }),
    receiver: named(Builtin.Namespace),
    values: [...names, 'a'.repeat(63)],
  },
  {
    // A Gateway and a ConfigMap have the same name format as a Secret.
    paths: [
      'keystone.adminPasswordSecretName',
      'glance.database.secretName',
      'caBundleSecretName',
      'overrides[].files[].secretName',
      'overrides[].files[].configMapName',
      'endpoints.public.gateway.name',
    ],
    base: exposedBy({ gateway: { name: 'a' } }),
    receiver: named(Builtin.Secret),
    values: names,
  },
  {
    kind: 'OpenStackBackup',
    paths: ['storage.claimName'],
    base: { controlPlaneRef: 'cloud', publicKeySecretName: 'key' },
    receiver: named(Builtin.PersistentVolumeClaim, { spec: claim }),
    values: names,
  },
];

let harness: Awaited<ReturnType<typeof startApiServerHarness>>;
let namespace: string;
beforeAll(async () => {
  harness = await startApiServerHarness();
  namespace = await harness.createNamespace();
});
afterAll(() => harness.end());

/** Returns the object of a dry run, or undefined if the API server finds it invalid. */
async function submit(type: ResourceType, object: object): Promise<KubeObject | undefined> {
  const apiVersion = [type.group, type.version].filter(Boolean).join('/');
  // The namespace `default` has no Pod security level.
  const identity = { name: 'a', ...(type.namespaced && { namespace: type === Builtin.Pod ? 'default' : namespace }) };
  const manifest = mergePatch({ apiVersion, kind: type.kind, metadata: identity }, object) as KubeObject;
  try {
    return await harness.client.create(type, manifest, { dryRun: true });
  } catch (error) {
    if (isApiError(error, 'Invalid', 'BadRequest')) return undefined;
    throw error;
  }
}

describe.each(fields)('$paths', ({ paths, kind = 'OpenStackControlPlane', base = {}, receiver, values, stricter }) => {
  const { type, declaration } = getKindDefinition({ kind });
  const isAcceptedByReceiver = async (value: unknown) => (await submit(...receiver(value as never))) !== undefined;
  /** The operator checks some formats that the CRD does not. */
  async function expectAcceptance(value: unknown, expected: boolean): Promise<void> {
    for (const path of paths) {
      const stored = await submit(type, {
        spec: mergePatch({ ...declaration.minimalSpec, ...base }, nestAtPath(path, value)),
      });
      const isAccepted = stored !== undefined && declaration.spec.safeParse(stored['spec']).success;
      expect.soft(isAccepted, `${path}: ${JSON.stringify(value).slice(0, 120)}`).toBe(expected);
    }
  }

  it('accepts the same values as Kubernetes', async () => {
    const verdicts = await Promise.all(values.map(isAcceptedByReceiver));
    expect(new Set(verdicts)).toEqual(new Set([true, false]));
    for (const [index, verdict] of verdicts.entries()) await expectAcceptance(values[index], verdict);
  });

  it.each(Object.entries(stricter ?? {}))('is stricter than Kubernetes if %s', async (_, rejected) => {
    for (const value of rejected) {
      expect(await isAcceptedByReceiver(value)).toBe(true);
      await expectAcceptance(value, false);
    }
  });
});

it('Keystone becomes Ready with long Secret names, ephemeral storage and a toleration with empty fields', async () => {
  const scene = new ScenarioContext(harness, await harness.createNamespace());
  const [adminPasswordSecretName, secretName] = ['a'.repeat(253), 'b'.repeat(253)];
  for (const name of [adminPasswordSecretName, secretName])
    await harness.client.create(Builtin.Secret, {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { namespace: scene.namespace, name },
      stringData: { password: 'a-long-enough-password' },
    });
  const resources = { limits: { 'ephemeral-storage': '2Gi' } };
  const tolerations = [{ key: '', operator: 'Exists', value: '', effect: '' }];
  await scene.createKeystoneStack({
    keystone: { adminPasswordSecretName, database: { secretName }, resources, tolerations },
  });
  const deployment = await scene.getOrThrow('Deployment', 'keystone-api');
  expect(deployment.metadata.annotations).not.toHaveProperty([Annotation.restored]);
  expect(valueAtPath(deployment, 'spec.template.spec')).toMatchObject({
    tolerations: expect.arrayContaining([{ operator: 'Exists' }]),
    containers: [{ resources }],
  });
});
