import { expect, it } from 'vitest';
import { findMisfit, type PodPlacement } from './node-fit.ts';

const node = (labels: Record<string, string> = {}, key?: string, effect = 'NoSchedule') => ({
  apiVersion: 'v1',
  kind: 'Node' as const,
  metadata: { name: 'node', labels },
  spec: { taints: key === undefined ? [] : [{ key, effect }] },
  status: { allocatable: { cpu: '300m', memory: '1Gi' } },
});
const cpus = (...amounts: string[]) => amounts.map((cpu) => ({ resources: { requests: { cpu } } }));
const spread = (topologyKey = 'kubernetes.io/hostname') => ({
  affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey }] } },
});
const zoneA = () => node({ zone: 'a' });

it.each<[string, PodPlacement, ReturnType<typeof node>[], string | undefined]>([
  ['a matching label', { nodeSelector: { zone: 'a' } }, [node(), zoneA()], undefined],
  ['a missing label', { nodeSelector: { zone: 'b' } }, [zoneA()], 'nodeSelector'],
  ['a taint', { tolerations: [{ key: 'db', value: 'x' }] }, [node({}, 'db')], 'tolerations'],
  ['a tolerated taint', { tolerations: [{ operator: 'Exists' }] }, [node({}, 'db')], undefined],
  ['a soft taint', {}, [node({}, 'db', 'PreferNoSchedule')], undefined],
  ['a cordon', {}, [node({}, 'node.kubernetes.io/unschedulable')], undefined],
  ['a lost node', {}, [node({}, 'node.kubernetes.io/unreachable', 'NoExecute')], undefined],
  ['an exact fit', { containers: cpus('100m', '0.2'), initContainers: cpus('300m') }, [node()], undefined],
  ['two large containers', { containers: cpus('200m', '200m') }, [node()], 'resources'],
  ['a large limit', { containers: [{ resources: { limits: { memory: '2Gi' } } }] }, [node()], 'resources'],
  ['too few nodes', spread(), [node()], 'replicas'],
  ['too few labeled nodes', { ...spread(), nodeSelector: { zone: 'a' } }, [node(), zoneA()], 'nodeSelector'],
  ['too few zones', spread('zone'), [zoneA(), zoneA()], 'topologyKey'],
  ['nodes without a zone', spread('zone'), [node(), node()], undefined],
])('checks two replicas with %s', (_, pod, nodes, field) => {
  expect(findMisfit(pod, nodes, 2)?.field).toBe(field);
});
