// @module-tag data-safety
import { describe, expect, it } from 'vitest';
import { Builtin } from '../../../src/kube/object.ts';
import { faultCatalog } from '../../faults/catalog.ts';
import { createTestCa } from '../../support/certificates.ts';
import { namespace } from '../../support/test-cluster.ts';
import { byTier } from '../../support/tier.ts';
import type { LastingCondition } from './conditions.ts';
import { cloudWith, conditions, missingPassword, type Availability } from './scenarios/conditions.ts';
import { replayUnattended } from './unattended.ts';
import type { WorkflowRun } from './workflow-run.ts';

const allConditions = {
  ...conditions,
  // All other services then have an unready dependency.
  'a missing Keystone password': missingPassword('keystone'),
  // Glance stops its Pod before it replaces it.
  'a missing Glance password': missingPassword('glance'),
  // Neutron has a DaemonSet, and copies of the OVN certificates.
  'a missing Neutron password': missingPassword('neutron'),
} satisfies Record<string, LastingCondition>;

type Name = keyof typeof allConditions;

/** The only permitted losses. `expired` lists the components whose Pods can neither reload nor be replaced. */
const losses: Partial<Record<Name, { expired?: string[]; hasBackups?: false }>> = {
  'rejected Pod creation': {
    expired: ['barbican', 'cinder', 'glance', 'keystone', 'manila', 'neutron', 'nova', 'placement'],
    hasBackups: false,
  },
  // The Secret has Barbican's key, without which a backup could not be restored.
  'a missing Secret': { hasBackups: false },
};

const casesFor = (availability: Availability, names = Object.keys(allConditions) as Name[]) =>
  names.map((name) => [availability, name] as const);
const cases = byTier({
  gate: [],
  nightly: [...casesFor('Single'), ...casesFor('HA', ['a lost control node'])],
  onDemand: [...casesFor('Single'), ...casesFor('HA')],
});

describe('a broken cloud keeps its certificates, its backups and its size for 400 days', () => {
  it.each(cases)('%s: %s', async (availability, name) => {
    const result = await replayUnattended(cloudWith(availability), allConditions[name]);
    expect(result).toEqual({ expired: [], hasBackups: true, ...losses[name], problems: [] });
  });

  it('with a lost control node, after the deletion of the files, the CAs and the options that it uses', async () => {
    const lostNode = conditions['a lost control node'];
    const metadata = { namespace, name: 'site' };
    const stringData = { 'ca.crt': (await createTestCa()).certificate, api_key: 'secret' };
    const create = ({ admin }: WorkflowRun) =>
      admin.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata, stringData });
    const extraConfig = [{ file: 'keystone.conf', section: 'plugin', key: 'api_key', secretName: 'site' }];
    const spec = {
      caBundleSecretName: 'site',
      keystone: { extraConfig },
      overrides: [{ files: [{ secretName: 'site' }] }],
    };
    const result = await replayUnattended(cloudWith('HA'), {
      ...lostNode,
      prepare: async (run) => {
        await create(run);
        await run.act(() => run.patch('OpenStackControlPlane', { spec }));
        await run.finish();
      },
      start: async (run) => {
        const object = await run.admin.get(Builtin.Secret, metadata);
        const restore = await faultCatalog['object-lost'].inject(run.admin, { type: Builtin.Secret, object });
        const end = lostNode.start(run);
        return () => restore().then(end);
      },
    });
    expect(result).toEqual({ expired: [], hasBackups: true, problems: [] });
  });

  it('with all services and a missing Keystone password', async () => {
    const cloud = cloudWith('Single');
    const services = { designate: {}, heat: {}, octavia: {}, horizon: {} };
    const specs = { [cloud.kind]: { ...cloud.specs?.[cloud.kind], ...services } };
    const result = await replayUnattended({ ...cloud, specs }, allConditions['a missing Keystone password']);
    expect(result).toEqual({ expired: [], hasBackups: true, problems: [] });
  });
});
