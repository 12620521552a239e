import { expect, it } from 'vitest';
import { mentioning } from '../../../test/support/messages.ts';
import { buildLiveObject } from '../../../test/support/render-context.ts';
import { Builtin } from '../../kube/object.ts';
import { keystone } from '../openstack/kinds/keystone/index.ts';
import { memcached } from '../openstack/kinds/memcached.ts';
import { invalidAnnotationEvents } from './request-annotations.ts';
import { Annotation } from '../openstack/operator.ts';

it.each([
  { name: 'paused', valid: 'true', invalid: 'yes', hints: ['"true"'] },
  { name: 'acceptData', valid: 'f00-1=empty', invalid: 'true', hints: ['=restored', '=empty'] },
  { name: 'adopt', valid: 'Secret/a=1,Service/b=2', invalid: 'a-config', hints: ['kubectl openstack adopt'] },
] as const)('warns that $name=$invalid is ignored', ({ name, valid, invalid, hints }) => {
  const annotatedWith = (value: string) =>
    buildLiveObject(Builtin.Secret, 'a', { metadata: { annotations: { [Annotation[name]]: value } } });
  expect(invalidAnnotationEvents(keystone, annotatedWith(valid))).toEqual([]);
  expect(invalidAnnotationEvents(keystone, annotatedWith(invalid))).toEqual([
    { type: 'Warning', reason: 'InvalidAnnotation', message: mentioning(Annotation[name], invalid, ...hints) },
  ]);
});

it('warns about a retry annotation on a kind that has no Jobs', () => {
  const annotated = buildLiveObject(Builtin.Secret, 'a', { metadata: { annotations: { [Annotation.retry]: 'now' } } });
  expect(invalidAnnotationEvents(keystone, annotated)).toEqual([]);
  expect(invalidAnnotationEvents(memcached, annotated)).toEqual([
    { type: 'Warning', reason: 'InvalidAnnotation', message: mentioning(Annotation.retry, 'Memcached') },
  ]);
});
