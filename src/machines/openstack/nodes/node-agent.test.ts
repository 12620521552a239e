import { describe, expect, it } from 'vitest';
import { mentioning } from '../../../../test/support/messages.ts';
import { buildLiveObject, createRenderContext } from '../../../../test/support/render-context.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { aggregateStep } from '../../engine/machine/machine-input.ts';
import { kollaPodSpec } from '../pods/kolla-pod.ts';
import { daemonSetResource } from '../../resources/workloads/daemon-set.ts';
import { nodeRoleLabel, privilegedNodeAgent } from './node-agent.ts';
import { openStackOperator } from '../operator.ts';

const program = { name: 'switch', image: 'switch:1', command: ['switch'], mounts: [] };
const networkNodeSelector = (scope: { namespace: string; name: string }) =>
  nodeRoleLabel('network', scope.namespace, scope.name);
const agent = privilegedNodeAgent(
  daemonSetResource<object>({
    id: 'switch',
    image: () => 'switch:1',
    pod: (scope) => kollaPodSpec(scope, { containers: [program], nodeSelector: networkNodeSelector(scope) }),
  }),
  { displayName: 'The switch', nodeSelector: networkNodeSelector },
);

const namespace = (labels: Record<string, string> = {}) =>
  buildLiveObject(Builtin.Namespace, 'ns', { metadata: { labels } });
const privileged = namespace({ 'pod-security.kubernetes.io/enforce': 'privileged' });
const allowed = { settings: { allowPrivileged: true } };
const scope = (...objects: KubeObject[]) => createRenderContext({ ...allowed, objects });

/** Returns the DaemonSet as the operator creates it when privileged Pods are allowed. */
function existingDaemonSet(): KubeObject {
  const { action } = agent.observe(scope(privileged));
  if (action?.verb !== 'create') throw new Error('not created');
  return buildLiveObject(Builtin.DaemonSet, 'a-switch', action.object as unknown as Record<string, unknown>);
}

describe('privileged node agent', () => {
  it('is created if the operator allows privileged Pods and the namespace enforces the privileged level', () => {
    expect(agent.observe(scope(privileged)).action).toMatchObject({ verb: 'create', type: Builtin.DaemonSet });
  });

  it.each([
    {
      description: 'the operator does not allow privileged Pods',
      context: createRenderContext({ objects: [privileged] }),
      reason: 'PrivilegedDisabled',
      expectedMentions: ['DaemonSet/a-switch', '--allow-privileged', 'clouds.allowPrivileged'],
    },
    {
      description: 'the namespace has no Pod Security label',
      context: scope(namespace()),
      reason: 'NamespaceNotPrivileged',
      expectedMentions: ['DaemonSet/a-switch', 'Namespace/ns', 'pod-security.kubernetes.io/enforce=privileged'],
    },
    {
      description: 'the namespace enforces a stricter level',
      context: scope(namespace({ 'pod-security.kubernetes.io/enforce': 'baseline' })),
      reason: 'NamespaceNotPrivileged',
      expectedMentions: [
        'DaemonSet/a-switch',
        'Namespace/ns',
        'baseline',
        'pod-security.kubernetes.io/enforce=privileged',
      ],
    },
    {
      description: 'the node label value would be too long',
      context: createRenderContext({ ...allowed, objects: [privileged], name: 'a'.repeat(61) }),
      reason: 'LabelTooLong',
      expectedMentions: [
        `DaemonSet/${'a'.repeat(61)}-switch`,
        'openstack.k8s.io/network',
        `ns.${'a'.repeat(61)}`,
        '63',
      ],
    },
  ])(
    'is disabled if $description, completes its step and reports the reason',
    ({ context, reason, expectedMentions }) => {
      const observation = agent.observe(context);
      expect(observation).toMatchObject({ health: 'ready', completed: true, reason });
      expect(observation.action).toBeUndefined();
      expect(aggregateStep([observation], undefined, openStackOperator.runbook)).toMatchObject({
        progress: 'done',
        healthy: true,
        message: mentioning('The switch', ...expectedMentions),
      });
    },
  );

  it('deletes its existing DaemonSet when disabled, and reports the reason', () => {
    const observation = agent.observe(createRenderContext({ objects: [privileged, existingDaemonSet()] }));
    expect(observation).toMatchObject({
      completed: true,
      action: { verb: 'delete', uid: 'uid-of-a-switch', why: observation.message },
    });
  });

  it('does not delete an unowned DaemonSet when disabled', () => {
    const unowned = {
      ...existingDaemonSet(),
      metadata: { ...existingDaemonSet().metadata, ownerReferences: [], annotations: {} },
    };
    expect(agent.observe(createRenderContext({ objects: [privileged, unowned] })).action).toBeUndefined();
  });

  it('is neither created nor changed while the namespace cannot be read', () => {
    const reason = 'NamespaceUnknown';
    expect(agent.observe(scope(existingDaemonSet()))).toMatchObject({ health: 'blocked', completed: true, reason });
    expect(agent.observe(scope())).toMatchObject({ health: 'blocked', completed: false, reason });
    for (const context of [scope(existingDaemonSet()), scope()]) expect(agent.observe(context).action).toBeUndefined();
  });

  it('watches the namespace only if privileged Pods are allowed', () => {
    expect(agent.watches?.(scope())).toEqual([{ type: Builtin.Namespace, ref: { name: 'ns' } }]);
    expect(agent.watches?.(createRenderContext())).toEqual([]);
  });
});
