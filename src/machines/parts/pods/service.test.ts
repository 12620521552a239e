import { expect, it } from 'vitest';
import { scopeWith } from '../../../../test/support/scope.ts';
import type { KubeObject } from '../../../kube/object.ts';
import { service } from './service.ts';

it.each([
  { ipFamilies: ['IPv4'], reason: 'Exists' },
  { ipFamilies: ['IPv4', 'IPv6'], reason: 'Exists' },
  { ipFamilies: ['IPv6'], reason: 'IPv6Unsupported' },
])('a Service to which the cluster gives $ipFamilies: $reason', ({ ipFamilies, reason }) => {
  const child = service<object>({ id: 'api', to: 'api', ports: { api: 5000 } });
  const { object } = child.look(scopeWith()).due as { object: KubeObject };
  const live = { ...object, spec: { ...(object['spec'] as object), ipFamilies } };
  expect(child.look(scopeWith({ objects: [live] })).reason).toBe(reason);
});
