import { expect, it } from 'vitest';
import { createRenderContext } from '../../../../test/support/render-context.ts';
import type { KubeObject } from '../../../kube/object.ts';
import { serviceResource } from './service.ts';

it.each([
  { ipFamilies: ['IPv4'], reason: 'Exists' },
  { ipFamilies: ['IPv4', 'IPv6'], reason: 'Exists' },
  { ipFamilies: ['IPv6'], reason: 'IPv6Unsupported' },
])('reports $reason for a Service with the IP families $ipFamilies', ({ ipFamilies, reason }) => {
  const resource = serviceResource<object>({ id: 'api', workloadId: 'api', ports: { api: 5000 } });
  const { object } = resource.observe(createRenderContext()).action as { object: KubeObject };
  const live = { ...object, spec: { ...(object['spec'] as object), ipFamilies } };
  expect(resource.observe(createRenderContext({ objects: [live] })).reason).toBe(reason);
});
