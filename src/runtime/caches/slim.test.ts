import { describe, expect, it } from 'vitest';
import { digest } from '../../../test/support/scope.ts';
import { Builtin, type KubeObject } from '../../kube/object.ts';
import {
  Annotation,
  FINALIZER,
  ForeignLabel,
  Label,
  MANAGED_BY,
  OTHER_FINALIZERS,
} from '../../machines/engine/annotations.ts';
import { digestIn } from '../../machines/engine/digest.ts';
import { proofOf } from '../../machines/engine/proof.ts';
import { GROUP } from '../../machines/engine/resource.ts';
import type { SecretView } from '../../machines/engine/scope.ts';
import { deployment, job, object } from '../../sandbox/test-world.ts';
import { mayBeOurs, slimmer, type PodView } from './slim.ts';

const slim = slimmer(digest);
const here = digestIn(digest, 'default');
const value = Buffer.from('hunter2hunter2').toString('base64');

describe('what the cache keeps', () => {
  it('of what cannot be measured is its name', () => {
    const toJSON = (): never => {
      throw new RangeError('too deep');
    };
    const kept = slim(Builtin.Service)({ ...object(Builtin.Service, 's', {}), spec: { toJSON } });
    expect(Object.keys(kept)).toEqual(['apiVersion', 'kind', 'metadata', 'unreadBytes']);
  });

  it('of a Secret is a digest for each key, and nowhere its data', () => {
    const lastApplied = JSON.stringify({ data: { password: value } });
    const secret = object(Builtin.Secret, 's', {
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
    const kept = slim(Builtin.Secret)(secret) as SecretView;
    expect(kept.digests).toEqual({ password: here(value), empty: here('') });
    expect(kept.metadata).toEqual({
      name: 's',
      namespace: 'default',
      uid: 'u',
      labels: { [Label.instance]: 'b' },
      annotations: { [Annotation.record]: '{}' },
    });
    const text = JSON.stringify(kept);
    for (const secretText of [value, 'hunter2', 'stringData', 'managedFields']) expect(text).not.toContain(secretText);
  });

  it('of a Secret that a person made is besides which keys cannot be what they are to be', () => {
    const data = Object.fromEntries(
      Object.entries({
        line: 'a b',
        end: 'a\n',
        two: 'a\nb',
        nul: 'a\0',
        empty: '',
        0: `${'-'.repeat(42)}A=`,
        1: 'anything',
        'tls.crt': '-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n',
        'tls.key': 'no key',
      }).map(([key, text]) => [key, btoa(text)]),
    );
    const kept = (labels: Record<string, string>) =>
      (slim(Builtin.Secret)(object(Builtin.Secret, 's', { data, metadata: { labels } })) as SecretView).unfit;
    expect(kept({})).toEqual(['1', 'end', 'two', 'nul', 'empty', 'tls.key']);
    expect(kept({ [Label.managedBy]: MANAGED_BY })).toBeUndefined();
  });

  it('of a Secret without data are no digests', () => {
    expect((slim(Builtin.Secret)(object(Builtin.Secret, 's')) as SecretView).digests).toEqual({});
  });

  it('of a Pod is how it does, where, and which Secrets it reads, not its spec', () => {
    const pod = object(Builtin.Pod, 'p', {
      metadata: {
        uid: 'u',
        resourceVersion: '5',
        labels: { [ForeignLabel.revision]: 'b' },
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
    const kept = slim(Builtin.Pod)(pod) as PodView;
    expect(kept).toEqual({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: {
        name: 'p',
        namespace: 'default',
        uid: 'u',
        resourceVersion: '5',
        labels: { [ForeignLabel.revision]: 'b' },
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

  it('of a Pod that nobody has looked at yet is something too', () => {
    expect(slim(Builtin.Pod)(object(Builtin.Pod, 'p'))).toMatchObject({ status: { conditions: [] } });
  });

  it('of a Job is no spec, but its annotations and status', () => {
    const full = job('j', {}, {});
    const kept = slim(Builtin.Job)({
      ...full,
      metadata: { ...full.metadata, annotations: { [Annotation.key]: 'k' } },
      status: { failed: 1 },
    });
    expect(kept).toMatchObject({ metadata: { annotations: { [Annotation.key]: 'k' } }, status: { failed: 1 } });
    expect(kept).not.toHaveProperty('spec');
  });

  it('of anything else is all but the noise, and the given object is not changed', () => {
    const full: KubeObject = { ...deployment('d'), status: { replicas: 1 } };
    const noisy = { ...full, metadata: { ...full.metadata, managedFields: [{}] } };
    const before = structuredClone(noisy);
    expect(slim(Builtin.Deployment)(noisy)).toEqual(full);
    expect(noisy).toEqual(before);
  });
});

const large = 'x'.repeat(1_000_000);
const many = (count: number, value: string): Record<string, string> =>
  Object.fromEntries(Array.from({ length: count }, (_, index) => [`key-${index}`, value]));

describe('whatever somebody writes into an object, the cache keeps little of it', () => {
  const spec = { template: { metadata: { annotations: many(10, large.slice(0, 20_000)) } } };
  const owner = { apiVersion: 'v1', kind: 'ConfigMap', name: 'c', uid: 'c' };
  it.each([
    { what: 'foreign annotations', of: { metadata: { annotations: { note: large } } } },
    { what: 'foreign labels', of: { metadata: { labels: many(10_000, 'x') } } },
    { what: 'annotations of ours', of: { metadata: { annotations: { [Annotation.retry]: large } } } },
    { what: 'owners', of: { metadata: { ownerReferences: Array.from({ length: 9000 }, () => owner) } } },
    { what: 'finalizers', of: { metadata: { finalizers: Object.keys(many(9000, '')) } } },
    { what: 'keys of a Secret', type: Builtin.Secret, of: { data: many(20_000, 'eA==') } },
    { what: 'Secrets that a Pod reads', type: Builtin.Pod, of: { spec: { volumes: secretVolumes(9000) } } },
    { what: 'a Pod template', type: Builtin.Deployment, of: { spec } },
  ])('$what', ({ type, of }) => {
    const types = type === undefined ? [Builtin.Service, keystoneType] : [type];
    const kept = types.map((each) => slim(each)(object(each, 'o', of)));
    for (const each of kept) expect(JSON.stringify(each).length).toBeLessThan(17_000);
  });

  it('a long nonce stays another than the next, and what it rotates can be read', () => {
    const [one, other] = ['1', '2'].map((end) => {
      const annotations = { [Annotation.rotate]: `password=${large}${end}` };
      return slim(keystoneType)(object(keystoneType, 'k', { metadata: { annotations } })).metadata.annotations?.[
        Annotation.rotate
      ];
    });
    expect(one).toMatch(/^password=x/);
    expect(one).not.toBe(other);
  });

  it('the finalizers that are read are there, and that there are others', () => {
    const finalizers = [...Object.keys(many(100, '')), 'orphan', FINALIZER];
    const kept = slim(keystoneType)(object(keystoneType, 'k', { metadata: { finalizers } }));
    expect(kept.metadata.finalizers).toEqual(['orphan', FINALIZER, OTHER_FINALIZERS]);
  });

  it('the key by which a Secret of a user is read is there, whatever else is', () => {
    const secret = { ...object(Builtin.Secret, 's'), data: { ...many(20_000, 'eA=='), password: value } };
    expect((slim(Builtin.Secret)(secret) as SecretView).digests['password']).toBe(here(value));
  });
});

function secretVolumes(count: number): object[] {
  return Array.from({ length: count }, (_, index) => ({
    name: `v${index}`,
    secret: { secretName: `secret-${index}` },
  }));
}

const keystoneType = { group: GROUP, version: 'v1alpha1', kind: 'Keystone', plural: 'keystones', namespaced: true };

describe('of what bears our label, the cache keeps', () => {
  const keep = mayBeOurs(digest);
  const proof = proofOf({ prove: digest, namespace: 'default', kind: 'Keystone', name: 'k' }, 'Deployment', 'd');
  const by = (apiVersion: string) => [{ apiVersion, kind: 'Keystone', name: 'k', uid: 'u', controller: true }];
  it.each([
    { what: 'what a resource of ours controls', metadata: { ownerReferences: by(`${GROUP}/v1alpha1`) }, kept: true },
    { what: 'what bears its proof', metadata: marks('Keystone/k', proof), kept: true },
    { what: 'nothing that another controls', metadata: { ownerReferences: by('apps/v1') }, kept: false },
    { what: 'nothing with the proof of another object', metadata: marks('Keystone/other', proof), kept: false },
    { what: 'nothing with the label alone', metadata: {}, kept: false },
  ])('$what', ({ metadata, kept }) => {
    expect(keep(object(Builtin.Deployment, 'd', { metadata }))).toBe(kept);
  });

  it('what holds data, which a status may know', () => {
    expect(keep(object(Builtin.Secret, 's'))).toBe(true);
  });

  function marks(owner: string, text: string) {
    return { annotations: { [Annotation.owner]: owner, [Annotation.proof]: text } };
  }
});
