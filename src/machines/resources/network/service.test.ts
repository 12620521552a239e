import { expect, it } from 'vitest';
import { createRenderContext } from '../../../../test/support/render-context.ts';
import type { KubeObject } from '../../../kube/object.ts';
import { serviceResource } from './service.ts';

it.each([
  { ipFamily: 'IPv4', ipFamilies: ['IPv4'], reason: 'Exists' },
  { ipFamily: 'IPv4', ipFamilies: ['IPv4', 'IPv6'], reason: 'Exists' },
  { ipFamily: 'IPv4', ipFamilies: ['IPv6'], reason: 'IPFamilyMismatch' },
  { ipFamily: 'IPv6', ipFamilies: ['IPv6'], reason: 'Exists' },
] as const)(
  'reports $reason for a Service with $ipFamilies if the operator uses $ipFamily',
  ({ ipFamily, ipFamilies, reason }) => {
    const resource = serviceResource<object>({ id: 'api', workloadId: 'api', ports: { api: 5000 } });
    const { object } = resource.observe(createRenderContext()).action as { object: KubeObject };
    const live = { ...object, spec: { ...(object['spec'] as object), ipFamilies } };
    expect(resource.observe(createRenderContext({ objects: [live], settings: { ipFamily } })).reason).toBe(reason);
  },
);
