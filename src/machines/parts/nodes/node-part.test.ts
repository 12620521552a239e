import { describe, expect, it } from 'vitest';
import { mentioning } from '../../../../test/support/messages.ts';
import { live, scopeWith } from '../../../../test/support/scope.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { fold } from '../../engine/machine/facts.ts';
import { kollaPod } from '../pods/kolla-pod.ts';
import { daemonSet } from '../pods/daemon-set.ts';
import { nodeLabel, nodePart } from './node-part.ts';

const program = { name: 'switch', image: 'switch:1', command: ['switch'], mounts: [] };
const nodes = (scope: { namespace: string; name: string }) => nodeLabel('network', scope.namespace, scope.name);
const part = nodePart(
  daemonSet<object>({
    id: 'switch',
    image: () => 'switch:1',
    pod: (scope) => kollaPod(scope, { programs: [program], nodeSelector: nodes(scope) }),
  }),
  { what: 'The switch', nodes },
);

const namespace = (labels: Record<string, string> = {}) => live(Builtin.Namespace, 'ns', { metadata: { labels } });
const privileged = namespace({ 'pod-security.kubernetes.io/enforce': 'privileged' });
const allowed = { settings: { allowPrivileged: true } };
const scope = (...objects: KubeObject[]) => scopeWith({ ...allowed, objects });

/** The DaemonSet as it was made where it was allowed. */
function made(): KubeObject {
  const { due } = part.look(scope(privileged));
  if (due?.verb !== 'create') throw new Error('not created');
  return live(Builtin.DaemonSet, 'a-switch', due.object as unknown as Record<string, unknown>);
}

describe('a part on nodes', () => {
  it('is made where the operator may, in a namespace that enforces Pod Security privileged', () => {
    expect(part.look(scope(privileged)).due).toMatchObject({ verb: 'create', type: Builtin.DaemonSet });
  });

  it.each([
    {
      what: 'the operator may not',
      given: scopeWith({ objects: [privileged] }),
      reason: 'PrivilegedDisabled',
      data: ['DaemonSet/a-switch', '--allow-privileged', 'clouds.allowPrivileged'],
    },
    {
      what: 'the namespace says nothing',
      given: scope(namespace()),
      reason: 'NamespaceNotPrivileged',
      data: ['DaemonSet/a-switch', 'Namespace/ns', 'pod-security.kubernetes.io/enforce=privileged'],
    },
    {
      what: 'the namespace says another level',
      given: scope(namespace({ 'pod-security.kubernetes.io/enforce': 'baseline' })),
      reason: 'NamespaceNotPrivileged',
      data: ['DaemonSet/a-switch', 'Namespace/ns', 'baseline', 'pod-security.kubernetes.io/enforce=privileged'],
    },
    {
      what: 'no label could hold the names',
      given: scopeWith({ ...allowed, objects: [privileged], name: 'a'.repeat(61) }),
      reason: 'LabelTooLong',
      data: [`DaemonSet/${'a'.repeat(61)}-switch`, `openstack.k8s.io/network=ns.${'a'.repeat(61)}`, '63'],
    },
  ])('is off where $what: its step is done, and the condition says why', ({ given, reason, data }) => {
    const found = part.look(given);
    expect(found).toMatchObject({ is: 'ready', settled: true, reason });
    expect(found.due).toBeUndefined();
    expect(fold([found], undefined)).toMatchObject({
      is: 'done',
      healthy: true,
      message: mentioning('The switch', ...data),
    });
  });

  it('that is there is taken away where it is off, with the reason', () => {
    const found = part.look(scopeWith({ objects: [privileged, made()] }));
    expect(found).toMatchObject({ settled: true, due: { verb: 'delete', uid: 'uid-of-a-switch', why: found.message } });
  });

  it('of somebody else is left alone where it is off', () => {
    const strange = { ...made(), metadata: { ...made().metadata, ownerReferences: [], annotations: {} } };
    expect(part.look(scopeWith({ objects: [privileged, strange] })).due).toBeUndefined();
  });

  it('stays as it is while the namespace cannot be read, and is not begun', () => {
    const reason = 'NamespaceUnknown';
    expect(part.look(scope(made()))).toMatchObject({ is: 'blocked', settled: true, reason });
    expect(part.look(scope())).toMatchObject({ is: 'blocked', settled: false, reason });
    for (const given of [scope(made()), scope()]) expect(part.look(given).due).toBeUndefined();
  });

  it('watches the namespace only where that matters', () => {
    expect(part.foreign?.(scope())).toEqual([{ type: Builtin.Namespace, ref: { name: 'ns' } }]);
    expect(part.foreign?.(scopeWith())).toEqual([]);
  });
});
