import { expect, it } from 'vitest';
import { buildApplyPatch, lastAppliedAnnotation, withoutServerFields } from './manifests.ts';

const manifest = withoutServerFields({ apiVersion: 'a/v1', kind: 'A', metadata: { name: 'a' }, spec: {} });
const label = (key: string) => ({ 'f:metadata': { 'f:labels': { [`f:${key}`]: {} } } });
const spec = { 'f:spec': { 'f:heat': {} } };

it.each([
  ['kustomize-controller', 'Apply', { ...spec, ...label('kustomize.toolkit.fluxcd.io/name') }, {}],
  ['helm', 'Update', { ...spec, ...label('app.kubernetes.io/managed-by') }, {}],
  ['labeler', 'Apply', label('team'), { [lastAppliedAnnotation]: '{"spec":{"heat":{}}}' }],
] as const)('removes an omitted field, and keeps the label of %s', (manager, operation, fieldsV1, annotations) => {
  const managedFields = [
    { manager, operation, fieldsV1, apiVersion: 'a/v1', fieldsType: 'FieldsV1' as const, time: '' },
  ];
  const live = { ...manifest, metadata: { name: 'a', annotations, managedFields } };
  expect(buildApplyPatch(live, manifest, 'operator')).toEqual({ ...manifest, spec: { heat: null } });
});
