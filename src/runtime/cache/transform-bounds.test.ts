import { describe, expect, it } from 'vitest';
import { mentions } from '../../../test/support/messages.ts';
import { digest } from '../../../test/support/render-context.ts';
import { Builtin, qualifiedResourceName, type KubeObject, type ResourceType } from '../../kube/object.ts';
import { Label } from '../../machines/engine/annotations.ts';
import { kinds } from '../../machines/index.ts';
import { buildObject } from '../../tools/sandbox/test-fixtures.ts';
import { parseCustomResource } from '../controller/snapshot.ts';
import { cacheTransform } from './transform.ts';
import { Annotation, MANAGED_BY, API_GROUP, openStackOperator } from '../../machines/openstack/operator.ts';

const transform = cacheTransform(openStackOperator, digest);
const large = 'x'.repeat(140_000);

const container = {
  name: 'c',
  image: 'i',
  env: [{ name: 'e', value: 'v', valueFrom: { secretKeyRef: { name: 's', key: 'k' } } }],
};
const podSpec = {
  nodeName: 'n',
  volumes: [{ name: 'v', secret: { secretName: 's' } }],
  initContainers: [container],
  containers: [container],
};
const conditions = [{ type: 'Ready', status: 'False', reason: 'r', message: 'm', lastTransitionTime: 't' }];
const state = { waiting: { reason: 'r', message: 'm' }, terminated: { reason: 'r', message: 'm' } };
const containerStatuses = [{ name: 'c', image: 'i', imageID: 'i', containerID: 'c', state, lastState: state }];

/** The string fields that a client can write, by type. */
const fieldsByType: Readonly<Record<string, object>> = {
  [qualifiedResourceName(Builtin.Pod)]: {
    spec: podSpec,
    status: {
      phase: 'p',
      reason: 'r',
      message: 'm',
      conditions,
      containerStatuses,
      initContainerStatuses: containerStatuses,
    },
  },
  [qualifiedResourceName(Builtin.Secret)]: { type: 'Opaque', data: { password: 'YQ==', other: 'YQ==' } },
};
const customResourceFields = {
  spec: { image: 'i', extraConfig: [{ file: 'f', section: 's', key: 'k', value: 'v' }], nova: { image: 'i' } },
  status: { state: 's', conditions, machine: { checkpoint: { jobs: { j: { k: 'v' } }, completed: { a: 'i' } } } },
};
const defaultFields = {
  spec: { storageClassName: 's', externalName: 'e', template: { spec: podSpec } },
  status: { conditions },
};

const types = [...Object.values(Builtin), ...kinds.map(({ type }) => type)];

function sampleObject(type: ResourceType): KubeObject {
  const metadata = {
    labels: { [Label.managedBy]: MANAGED_BY, [Label.name]: 'x', theirs: 'x' },
    annotations: Object.fromEntries([...Object.values(Annotation), 'theirs'].map((name) => [name, 'x'])),
    finalizers: ['f'],
    ownerReferences: [
      { apiVersion: `${API_GROUP}/v1alpha1`, kind: 'Memcached', name: 'm', uid: 'u', controller: true },
    ],
    managedFields: [{ manager: 'm' }],
  };
  return buildObject(type, 'o', {
    metadata,
    ...(fieldsByType[qualifiedResourceName(type)] ?? (type.group === API_GROUP ? customResourceFields : defaultFields)),
  });
}

/** The test leaves these paths at their normal size, because the API server sets or limits their values. */
const serverBoundedPaths = new Set(['apiVersion', 'kind', 'metadata.name', 'metadata.namespace']);

/** Returns a copy in which every string at a selected path is 100,000 characters longer. */
function inflateStrings(value: unknown, shouldInflate: (path: string) => boolean, path = ''): unknown {
  if (typeof value === 'string') return !serverBoundedPaths.has(path) && shouldInflate(path) ? value + large : value;
  if (Array.isArray(value)) return value.map((item, index) => inflateStrings(item, shouldInflate, `${path}.${index}`));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, item]) => [
      name,
      inflateStrings(item, shouldInflate, path === '' ? name : `${path}.${name}`),
    ]),
  );
}

function stringPaths(value: KubeObject): string[] {
  const paths: string[] = [];
  inflateStrings(value, (path) => paths.push(path) < 0);
  return paths;
}

const cachedSize = (type: ResourceType, shouldInflate: (path: string) => boolean): number =>
  JSON.stringify(transform(type)(inflateStrings(sampleObject(type), shouldInflate) as KubeObject)).length;

describe('the cached size of an object stays small', () => {
  it.each(types.map((type) => [type.kind, type] as const))('for a %s with any one oversized string', (_, type) => {
    const isSpec = (path: string): boolean => type.group === API_GROUP && path.startsWith('spec.');
    const sizes = stringPaths(sampleObject(type))
      // Skip the strings in a custom resource's spec, because the CRD limits their length. Other tests cover the total
      // size of a spec.
      .filter((path) => !isSpec(path))
      .map((path) => [path, cachedSize(type, (each) => each === path)] as const);
    expect(sizes.filter(([, size]) => size > 20_000)).toEqual([]);
  });

  it.each(types.map((type) => [type.kind, type] as const))('for a %s in which every string is oversized', (_, type) => {
    expect(cachedSize(type, () => true)).toBeLessThan(30_000);
  });
});

describe('a custom resource with an oversized spec', () => {
  const glance = kinds.find(({ declaration }) => declaration.kind === 'Glance')!;
  const values = Array.from({ length: 16 }, () => 'x'.repeat(1024));
  const extraConfig = Array.from({ length: 64 }, () => ({ file: 'f', section: 's', key: 'k', values }));
  const cached = transform(glance.type)(buildObject(glance.type, 'g', { spec: { image: 'own', extraConfig } }));

  it('fails to parse with a message that names the limit and the field to shorten', () => {
    expect(parseCustomResource(glance, cached)).toMatch(mentions('spec', 1031, 512, 'extraConfig'));
  });

  it('keeps its small fields for dependent resources', () => {
    expect(cached['spec']).toEqual({ image: 'own' });
  });
});
