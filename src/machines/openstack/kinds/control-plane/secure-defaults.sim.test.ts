import { BlockList } from 'node:net';
import type { V1NetworkPolicySpec } from '@kubernetes/client-node';
import { beforeAll, expect, it } from 'vitest';
import { renderCloud, type RenderedCloud } from '../../../../../test/support/rendered-clouds.ts';
import { evaluateSecurityChecklist } from '../../../../../test/support/security-checklist.ts';
import type { WithPodTemplate } from '../../../../kube/object.ts';

const listFailures = (results: Record<string, boolean>) => Object.keys(results).filter((check) => !results[check]);

let cloud: RenderedCloud;
// The default driver of Nova also renders the files of the compute nodes.
beforeAll(async () => void (cloud = await renderCloud('defaultNovaDriver')));

const policy = (name: string) =>
  cloud.networkPolicies.find(({ metadata }) => metadata.name === `cloud-${name}`)?.['spec'] as V1NetworkPolicySpec;

it('passes 43 of the 45 checks of the OpenStack Security Guide', () => {
  const results = evaluateSecurityChecklist(cloud);
  expect(Object.keys(results)).toHaveLength(45);
  expect(listFailures(results)).toEqual(['Compute-01', 'Block-09']);
});

it.each([
  ['mariadb', 'my.cnf', 'require_secure_transport = ON'],
  ['rabbitmq', 'rabbitmq.conf', 'listeners.tcp = none'],
  ['glance', 'glance-api.conf', 'user_storage_quota = 5120MB'],
])('configures %s in %s with %s', (component, file, line) => {
  expect(cloud.secrets.get(`cloud-${component}-config`)?.[file]?.split('\n')).toContain(line);
});

it('limits the size of every scratch volume of the control plane', () => {
  const volumes = cloud.pods.flatMap(([, pod]) => pod.volumes ?? []).flatMap(({ emptyDir }) => emptyDir ?? []);
  expect(new Set(volumes.map(({ sizeLimit }) => sizeLimit))).toEqual(new Set(['20Gi']));
});

it.each([
  ['mariadb', 3306, false],
  ['ovn', 6641, false],
  ['rabbitmq', 15671, false],
  ['ovn', 6642, true],
  ['rabbitmq', 5671, true],
])('opens %s:%i to unknown addresses only if nodes need it', (name, port, isOpen) => {
  const rules = policy(name).ingress?.filter(({ ports }) => ports?.some((each) => each.port === port));
  expect(rules?.some((rule) => !('from' in rule))).toBe(isOpen);
});

it.each(['designate', 'glance', 'heat', 'horizon'])(
  'lets %s reach the cloud and public web servers, but no internal address',
  (service) => {
    const rules =
      policy(`${service}-egress`).egress?.filter(({ ports }) => ports?.some(({ port }) => port === 443) !== false) ??
      [];
    expect(rules.map(({ to }) => to?.length)).toEqual([1, 1]);
    const [pods, internet] = rules.flatMap(({ to = [] }) => to);
    for (const { spec } of cloud.workloads as WithPodTemplate[])
      expect(spec?.template?.metadata?.labels).toMatchObject(pods!.podSelector!.matchLabels!);
    const blocked = new BlockList();
    for (const [address = '', length] of internet!.ipBlock!.except!.map((cidr) => cidr.split('/')))
      blocked.addSubnet(address, Number(length));
    const addresses = ['10.96.0.1', '169.254.169.254', '172.20.0.1', '192.168.1.1', '203.0.113.1'];
    expect(addresses.filter((address) => !blocked.check(address))).toEqual(['203.0.113.1']);
  },
);
