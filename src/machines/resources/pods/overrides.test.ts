import type { V1PodSpec } from '@kubernetes/client-node';
import { expect, it } from 'vitest';
import type { PodOverride } from '../../engine/pod-override.ts';
import { applyOverrides, matchOverrides } from './overrides.ts';

const componentIds = ['agent', 'agent-check'];
const term = (topologyKey: string) => ({ topologyKey, labelSelector: { matchLabels: { a: 'b' } } });
const pod: V1PodSpec = {
  tolerations: [{ key: 'own' }],
  affinity: {
    podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: ['kubernetes.io/hostname', 'zone'].map(term) },
  },
  initContainers: [{ name: 'init' }],
  containers: [
    {
      name: 'main',
      env: [{ name: 'A', value: 'own' }, { name: 'B' }],
      resources: { requests: { cpu: '1', memory: '1Gi' }, limits: { cpu: '2' } },
    },
  ],
};
const apply = (id: string, ...entries: PodOverride[]) =>
  applyOverrides(pod, matchOverrides({ entries, componentIds, owner: 'cr' }, id));

it.each([
  ['agent', 'agent'],
  ['agent-rack-1', 'agent-rack-1'],
  ['agent-rack-2', 'agent'],
  ['agent-check', 'second'],
])('gives %s the settings for %s', (id, expected) => {
  const named = ['agent-rack-1', 'agent'].map((target) => ({ targets: [target], priorityClassName: target }));
  const unnamed = [{ priorityClassName: 'first' }, { priorityClassName: 'second' }];
  expect(apply(id, ...named, ...unnamed).priorityClassName).toBe(expected);
});

it.each([
  [{ limits: { memory: '64Mi' } }, { requests: { cpu: '1' }, limits: { cpu: '2', memory: '64Mi' } }],
  [{ requests: { cpu: 4 } }, { requests: { cpu: '4', memory: '1Gi' } }],
])('keeps no request above its limit with %j', (resources, expected) => {
  expect(apply('agent', { resources }).containers[0]?.resources).toEqual(expected);
});

it('passes variables literally, so that they cannot copy the value of a Secret', () => {
  expect(apply('agent', { env: { C: '', A: '$(PASSWORD) $$' } }).containers[0]?.env).toEqual([
    { name: 'A', value: '$$(PASSWORD) $$$$' },
    { name: 'B' },
    { name: 'C' },
  ]);
});

it('mounts a source once, and only in the containers that its targets name', () => {
  const [secret, configMap] = [{ secretName: 'a.b' }, { configMapName: 'a.b' }];
  const { volumes, containers, initContainers } = apply(
    'agent',
    { files: [configMap] },
    { targets: ['agent/main'], files: [secret, configMap] },
    { targets: ['agent/absent'], files: [{ secretName: 'unused' }] },
  );
  const copy = { secretName: expect.stringMatching(/^cr-override-files-/), defaultMode: 0o444 };
  expect(volumes).toEqual([
    { name: 'override-0', secret: copy },
    { name: 'override-1', secret: copy },
  ]);
  expect(new Set(volumes?.map(({ secret }) => secret?.secretName)).size).toBe(2);
  const shared = { name: 'override-0', mountPath: '/etc/overrides/configmaps/a.b', readOnly: true };
  expect([initContainers?.[0]?.volumeMounts, containers[0]?.volumeMounts]).toEqual([
    [shared],
    [shared, { name: 'override-1', mountPath: '/etc/overrides/secrets/a.b', readOnly: true }],
  ]);
});

it('adds tolerations, and replaces the failure domain', () => {
  expect(apply('agent', { tolerations: [{ key: 'own' }, { key: 'a', value: '' }], topologyKey: 'rack' })).toEqual({
    ...pod,
    tolerations: [{ key: 'own' }, { key: 'a' }],
    affinity: {
      podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: ['kubernetes.io/hostname', 'rack'].map(term) },
    },
  });
});
