import { expect, it } from 'vitest';
import type { KubeObject } from '../../kube/object.ts';
import { kinds } from '../../machines/index.ts';
import { buildStateMachineGraph } from './graph.ts';
import { buildResourceOverlay, currentMoment } from './overlay.ts';
import { summarizeResource } from '../diagnosis/summary.ts';

function overlayOf(kindName: string, value: object, status: object, history: object[] = []) {
  const kind = kinds.find(({ type }) => type.kind === kindName)!;
  const cr: KubeObject = {
    apiVersion: 'openstack.k8s.io/v1alpha1',
    kind: kindName,
    metadata: { name: 'a', namespace: 'openstack' },
    status: { ...status, run: { transitions: history }, machine: { version: 1, value } },
  };
  return buildResourceOverlay(buildStateMachineGraph(kind), currentMoment(kind, cr, summarizeResource(kind, cr)));
}

it('marks the step with the fault as failing, and not an earlier step that is being updated', () => {
  const condition = (type: string, message: string) => ({ type, status: 'False', reason: 'Waiting', message });
  const conditions = [
    condition('Ready', 'Nova/a-nova is Degraded'),
    condition('IdentityReady', 'Keystone/a-keystone is being updated'),
    condition('CoreServicesReady', 'Nova/a-nova is Degraded'),
  ];
  const [subject, since] = [{ kind: 'Nova', name: 'a-nova' }, '2026-01-01T00:00:00Z'];
  const problems = [{ id: 'nova', reason: 'Waiting', severity: 'Failing', subject, message: 'Degraded', since }];
  expect(overlayOf('OpenStackControlPlane', { Provisioning: 'Degraded' }, { conditions, problems })).toMatchObject({
    states: { IdentityReady: { health: 'waiting' }, CoreServicesReady: { health: 'failed' } },
    focus: 'CoreServicesReady',
  });
});

it('does not mark a past fault state as a completed step', () => {
  const transition = (from: string, to: string) => ({
    at: '2026-01-01T00:00:00Z',
    from: `Membership.${from}`,
    to: `Membership.${to}`,
    workflow: 'Membership',
  });
  const history = [transition('Idle', 'MemberDown'), transition('MemberDown', 'NoQuorum')];
  const { states } = overlayOf('MariaDB', { Provisioning: 'Degraded', Membership: 'NoQuorum' }, {}, history);
  expect(states?.['Membership.MemberDown']).toEqual({ note: 'earlier' });
  expect(states?.['Membership.NoQuorum']).toMatchObject({ health: 'failed' });
});
