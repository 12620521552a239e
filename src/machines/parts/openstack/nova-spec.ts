import { z } from 'zod';
import type { Rule } from '../../engine/kind.ts';
import { nodeRollout } from '../nodes/node-rollout.ts';
import { siblingRules } from '../pods/pod-spec.ts';
import { databaseRules, ref, serviceFields, text } from '../spec.ts';
import { consoleEndpoint } from './consoles.ts';
import { extraConfig } from './extra-config.ts';
import { messagingFields } from './messaging.ts';

/** What a Nova may say. */
export const novaSpec = z.strictObject({
  ...serviceFields,
  ...messagingFields,
  placementRef: ref('Placement', 'placement'),
  glanceRef: ref('Glance', 'glance'),
  neutronRef: ref('Neutron', 'neutron'),
  virtType: z
    .enum(['kvm', 'qemu', 'fake'])
    .default('kvm')
    .describe('What servers run on; fake pretends, for trying a cloud out without a hypervisor.'),
  cellName: text(
    32,
    /^[a-z]([-a-z0-9]*[a-z0-9])?$/,
    'write the name of a cell: a letter, then a-z, 0-9 and -, such as cell1',
  )
    .default('cell1')
    .describe('Name of the cell; it cannot be changed.'),
  computeReplicas: z
    .int()
    .min(0)
    .max(32)
    .optional()
    .describe('How many computes pretend, with virtType fake: 1 unless said. With others each labelled node is one.'),
  ephemeralStorage: z
    .enum(['local', 'ceph'])
    .default('local')
    .describe('Where disks of servers lie. This version knows local.'),
  nodeRollout,
  consoleEndpoint,
  extraConfig: extraConfig(['nova.conf']),
});

export const novaRules: readonly Rule[] = [
  ...databaseRules,
  {
    rule: 'self.cellName == oldSelf.cellName',
    message: 'cellName cannot be changed, since its database bears it: write the name that it has',
  },
  {
    rule: "self.cellName != 'cell0'",
    message: 'cellName cell0 is the cell that Nova has for servers that never started: write another, such as cell1',
  },
  {
    rule: "self.virtType == 'fake' || !has(self.computeReplicas)",
    message: 'computeReplicas is for virtType fake: leave it out, and label the nodes that are to be computes',
  },
  {
    rule: "self.virtType != 'fake' || !has(self.nodeRollout)",
    message: 'nodeRollout must not be set when virtType is fake, because no Pods run on labeled nodes',
  },
  {
    rule: "self.ephemeralStorage == 'local'",
    message: 'ephemeralStorage ceph is not done in this version: leave it out, or write local',
  },
  ...siblingRules('nova-api'),
];
