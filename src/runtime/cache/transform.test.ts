import { describe, expect, it } from 'vitest';
import { digest } from '../../../test/support/render-context.ts';
import { Builtin, type KubeObject } from '../../kube/object.ts';
import { KubernetesLabel, Label, OMITTED_FINALIZERS_MARKER } from '../../machines/engine/annotations.ts';
import { namespacedDigest } from '../../machines/engine/digest.ts';
import { ownershipSignature } from '../../machines/engine/signature.ts';
import type { CachedSecret, CachedPod } from '../../machines/engine/render-context.ts';
import { buildDeployment, buildJob, buildObject } from '../../tools/sandbox/test-fixtures.ts';
import { possiblyOwnedFilter, cacheTransform } from './transform.ts';
import { Annotation, FINALIZER, MANAGED_BY, API_GROUP, openStackOperator } from '../../machines/openstack/operator.ts';

const transform = cacheTransform(openStackOperator, digest);
const digestInDefault = namespacedDigest(digest, 'default');
const value = Buffer.from('hunter2hunter2').toString('base64');

describe('cacheTransform', () => {
  it('keeps only the metadata of an object that cannot be serialized', () => {
    const toJSON = (): never => {
      throw new RangeError('too deep');
    };
    const cached = transform(Builtin.Service)({ ...buildObject(Builtin.Service, 's', {}), spec: { toJSON } });
    expect(Object.keys(cached)).toEqual(['apiVersion', 'kind', 'metadata', 'unreadBytes']);
  });

  it.each([
    ['rabbit://u:1234@a:5673,u:1234@b:5673,u:p@c:30000/v@h:1?x=y', [5673, 30_000]],
    ['rabbit://u:1234/5@a:5673/', undefined],
    ['rabbit://u:p@ss:1234,word@a:5673/', undefined],
    ['rabbit://u:p@a:70000/', undefined],
  ])('keeps only the valid ports of the transport URL %s', (url, ports) => {
    const secret = buildObject(Builtin.Secret, 's', { data: { transport_url: btoa(url) } });
    expect((transform(Builtin.Secret)(secret) as CachedSecret).transportPorts).toEqual(ports);
  });

  it('replaces the data of a Secret with one digest per key', () => {
    const lastApplied = JSON.stringify({ data: { password: value } });
    const secret = buildObject(Builtin.Secret, 's', {
      type: 'Opaque',
      data: { password: value, empty: '' },
      stringData: { plain: 'hunter2hunter2' },
      metadata: {
        uid: 'u',
        labels: { [Label.instance]: 'b', theirs: 'x' },
        annotations: { 'kubectl.kubernetes.io/last-applied-configuration': lastApplied, [Annotation.record]: '{}' },
        managedFields: [{ manager: 'm' }],
      },
    });
    const cached = transform(Builtin.Secret)(secret) as CachedSecret;
    expect(cached.digests).toEqual({ password: digestInDefault(value), empty: digestInDefault('') });
    expect(cached.metadata).toEqual({
      name: 's',
      namespace: 'default',
      uid: 'u',
      labels: { [Label.instance]: 'b' },
      annotations: { [Annotation.record]: '{}' },
    });
    const text = JSON.stringify(cached);
    for (const secretText of [value, 'hunter2', 'stringData', 'managedFields']) expect(text).not.toContain(secretText);
  });

  it('lists the keys of a user-provided Secret whose values are invalid', () => {
    const data = Object.fromEntries(
      Object.entries({
        line: 'a b',
        end: 'a\n',
        two: 'a\nb',
        nul: 'a\0',
        empty: '',
        bom: '\xEF\xBB\xBFa',
        latin1: 'caf\xE9',
        0: `${'-'.repeat(42)}A=`,
        1: 'anything',
        'tls.crt': '-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n',
        'tls.key': 'no key',
      }).map(([key, text]) => [key, btoa(text)]),
    );
    const invalidKeys = (labels: Record<string, string>) =>
      (transform(Builtin.Secret)(buildObject(Builtin.Secret, 's', { data, metadata: { labels } })) as CachedSecret)
        .invalidKeys;
    expect(invalidKeys({})).toEqual(['1', 'end', 'two', 'nul', 'empty', 'bom', 'latin1', 'tls.key']);
    expect(invalidKeys({ [Label.managedBy]: MANAGED_BY })).toBeUndefined();
  });

  it('returns no digests for a Secret without data', () => {
    expect((transform(Builtin.Secret)(buildObject(Builtin.Secret, 's')) as CachedSecret).digests).toEqual({});
  });

  it('keeps the status and node name of a Pod and drops its spec', () => {
    const pod = buildObject(Builtin.Pod, 'p', {
      metadata: {
        uid: 'u',
        resourceVersion: '5',
        labels: { [KubernetesLabel.revision]: 'b' },
        annotations: { big: 'x'.repeat(1000) },
        deletionTimestamp: 't',
      },
      spec: {
        nodeName: 'one',
        volumes: [{ name: 'v', secret: { secretName: 'mounted' } }],
        containers: [
          {
            name: 'c',
            image: 'asked',
            env: [{ name: 'A', valueFrom: { secretKeyRef: { name: 'in-env', key: 'k' } } }],
          },
        ],
      },
      status: {
        phase: 'Running',
        conditions: [
          { type: 'PodScheduled', status: 'True' },
          { type: 'Ready', status: 'False' },
        ],
        containerStatuses: [{ name: 'c', image: 'sha256:0', state: { running: {} } }],
      },
    });
    const cached = transform(Builtin.Pod)(pod) as CachedPod;
    expect(cached).toEqual({
      apiVersion: 'v1',
      kind: 'Pod',
      isDetached: true,
      metadata: {
        name: 'p',
        namespace: 'default',
        uid: 'u',
        resourceVersion: '5',
        labels: { [KubernetesLabel.revision]: 'b' },
        deletionTimestamp: 't',
      },
      nodeName: 'one',
      status: {
        phase: 'Running',
        conditions: [
          { type: 'PodScheduled', status: 'True' },
          { type: 'Ready', status: 'False' },
        ],
        containerStatuses: [{ name: 'c', image: 'asked', state: { running: {} } }],
      },
    });
  });

  it('accepts a Pod without a status', () => {
    expect(transform(Builtin.Pod)(buildObject(Builtin.Pod, 'p'))).toMatchObject({ status: { conditions: [] } });
  });

  it('keeps the annotations and status of a Job and drops its spec', () => {
    const full = buildJob('j', {}, {});
    const cached = transform(Builtin.Job)({
      ...full,
      metadata: { ...full.metadata, annotations: { [Annotation.key]: 'k' } },
      status: { failed: 1 },
    });
    expect(cached).toMatchObject({ metadata: { annotations: { [Annotation.key]: 'k' } }, status: { failed: 1 } });
    expect(cached).not.toHaveProperty('spec');
  });

  it('drops only unused metadata from other objects and does not modify its input', () => {
    const full: KubeObject = { ...buildDeployment('d'), status: { replicas: 1 } };
    const noisy = { ...full, metadata: { ...full.metadata, managedFields: [{}] } };
    const before = structuredClone(noisy);
    expect(transform(Builtin.Deployment)(noisy)).toEqual(full);
    expect(noisy).toEqual(before);
  });
});

const large = 'x'.repeat(1_000_000);
const manyEntries = (count: number, value: string): Record<string, string> =>
  Object.fromEntries(Array.from({ length: count }, (_, index) => [`key-${index}`, value]));

describe('cacheTransform bounds the size of oversized input', () => {
  const spec = { template: { metadata: { annotations: manyEntries(10, large.slice(0, 20_000)) } } };
  const owner = { apiVersion: 'v1', kind: 'ConfigMap', name: 'c', uid: 'c' };
  it.each([
    { description: 'foreign annotations', content: { metadata: { annotations: { note: large } } } },
    { description: 'foreign labels', content: { metadata: { labels: manyEntries(10_000, 'x') } } },
    { description: 'operator annotations', content: { metadata: { annotations: { [Annotation.retry]: large } } } },
    { description: 'owners', content: { metadata: { ownerReferences: Array.from({ length: 9000 }, () => owner) } } },
    { description: 'finalizers', content: { metadata: { finalizers: Object.keys(manyEntries(9000, '')) } } },
    { description: 'keys of a Secret', type: Builtin.Secret, content: { data: manyEntries(20_000, 'eA==') } },
    { description: 'Secrets that a Pod reads', type: Builtin.Pod, content: { spec: { volumes: secretVolumes(9000) } } },
    { description: 'a Pod template', type: Builtin.Deployment, content: { spec } },
  ])('$description', ({ type, content }) => {
    const types = type === undefined ? [Builtin.Service, keystoneType] : [type];
    const cached = types.map((each) => transform(each)(buildObject(each, 'o', content)));
    for (const each of cached) expect(JSON.stringify(each).length).toBeLessThan(17_000);
  });

  it('keeps the programs of a Pod template, so that their drift is detected, but limits the rest', () => {
    const program = { 'python.operator/large.py': large.slice(0, 200_000) };
    const cache = (annotations: object) =>
      transform(Builtin.Deployment)(
        buildObject(Builtin.Deployment, 'o', { spec: { template: { metadata: { annotations } } } }),
      );
    expect(cache({ ...program, team: 'a' })['spec']).toEqual({
      template: { metadata: { annotations: { ...program, team: 'a' } } },
    });
    expect(cache({ ...program, team: large })).not.toHaveProperty('spec');
  });

  it('keeps long request annotations distinct and preserves the rotation target', () => {
    const [one, other] = ['1', '2'].map((end) => {
      const annotations = { [Annotation.rotate]: `password=${large}${end}` };
      return transform(keystoneType)(buildObject(keystoneType, 'k', { metadata: { annotations } })).metadata
        .annotations?.[Annotation.rotate];
    });
    expect(one).toMatch(/^password=x/);
    expect(one).not.toBe(other);
  });

  it('keeps known finalizers and replaces the others with a marker', () => {
    const finalizers = [...Object.keys(manyEntries(100, '')), 'orphan', FINALIZER];
    const cached = transform(keystoneType)(buildObject(keystoneType, 'k', { metadata: { finalizers } }));
    expect(cached.metadata.finalizers).toEqual(['orphan', FINALIZER, OMITTED_FINALIZERS_MARKER]);
  });

  it('keeps the required key of a user-provided Secret that has too many keys', () => {
    const secret = { ...buildObject(Builtin.Secret, 's'), data: { ...manyEntries(20_000, 'eA=='), password: value } };
    expect((transform(Builtin.Secret)(secret) as CachedSecret).digests['password']).toBe(digestInDefault(value));
  });
});

function secretVolumes(count: number): object[] {
  return Array.from({ length: count }, (_, index) => ({
    name: `v${index}`,
    secret: { secretName: `secret-${index}` },
  }));
}

const keystoneType = { group: API_GROUP, version: 'v1alpha1', kind: 'Keystone', plural: 'keystones', namespaced: true };

describe('possiblyOwnedFilter', () => {
  const isPossiblyOwned = possiblyOwnedFilter(openStackOperator, digest);
  const signature = ownershipSignature(
    { sign: digest, namespace: 'default', kind: 'Keystone', name: 'k' },
    'Deployment',
    'd',
  );
  const controlledBy = (apiVersion: string) => [
    { apiVersion, kind: 'Keystone', name: 'k', uid: 'u', controller: true },
  ];
  it.each([
    {
      description: 'accepts an object that a custom resource controls',
      metadata: { ownerReferences: controlledBy(`${API_GROUP}/v1alpha1`) },
      kept: true,
    },
    {
      description: 'accepts an object with a valid signature',
      metadata: signedMetadata('Keystone/k', signature),
      kept: true,
    },
    {
      description: 'rejects an object with another controller',
      metadata: { ownerReferences: controlledBy('apps/v1') },
      kept: false,
    },
    {
      description: 'rejects a signature for another owner',
      metadata: signedMetadata('Keystone/other', signature),
      kept: false,
    },
    { description: 'rejects an object that only has the label', metadata: {}, kept: false },
  ])('$description', ({ metadata, kept }) => {
    expect(isPossiblyOwned(buildObject(Builtin.Deployment, 'd', { metadata }))).toBe(kept);
  });

  it('accepts a Secret, because a status may track it', () => {
    expect(isPossiblyOwned(buildObject(Builtin.Secret, 's'))).toBe(true);
  });

  function signedMetadata(owner: string, text: string) {
    return { annotations: { [Annotation.owner]: owner, [Annotation.signature]: text } };
  }
});
