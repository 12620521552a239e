import { expect, it } from 'vitest';
import { Builtin } from '../../../kube/object.ts';
import { buildObject } from '../test-fixtures.ts';
import { parseListSelectors } from './selector.ts';

const apiPod = buildObject(Builtin.Pod, 'api', { metadata: { labels: { app: 'nova', tier: 'api' } } });

it.each([
  ['app=nova', true],
  ['app==nova,tier=api', true],
  ['app=nova,tier=db', false],
  ['app!=nova', false],
  ['zone!=eu', true],
  ['app in (nova, glance),tier', true],
  ['app notin (glance)', true],
  ['zone notin (eu)', true],
  ['app in (glance)', false],
  ['tier', true],
  ['!tier', false],
  ['!zone', true],
])('label selector %s matches: %s', (labelSelector, matches) => {
  expect(parseListSelectors('Secret', { labelSelector })?.(apiPod)).toBe(matches);
});

it.each([
  ['metadata.name=api', true],
  ['metadata.name!=api', false],
  ['metadata.name=api,metadata.namespace=default', true],
  ['metadata.namespace=other', false],
])('field selector %s matches: %s', (fieldSelector, matches) => {
  expect(parseListSelectors('Secret', { fieldSelector })?.(apiPod)).toBe(matches);
});

it('rejects invalid syntax and unsupported fields', () => {
  expect(() => parseListSelectors('Secret', { labelSelector: 'a=b=c' })).toThrow('unable to parse requirement');
  expect(() => parseListSelectors('Secret', { fieldSelector: 'spec.nodeName=x' })).toThrow(
    'field label not supported: spec.nodeName',
  );
});
