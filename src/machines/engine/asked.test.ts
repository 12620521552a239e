import { expect, it } from 'vitest';
import { mentioning } from '../../../test/support/messages.ts';
import { live } from '../../../test/support/scope.ts';
import { Builtin } from '../../kube/object.ts';
import { keystone } from '../keystone.ts';
import { mariadb } from '../mariadb.ts';
import { Annotation } from './annotations.ts';
import { misread } from './asked.ts';

it.each([
  { name: 'paused', right: 'true', wrong: 'yes', says: ['"true"'] },
  { name: 'acceptData', right: 'f00-1=empty', wrong: 'true', says: ['=restored', '=empty'] },
  { name: 'adopt', right: 'Secret/a=1,Service/b=2', wrong: 'a-config', says: ['kubectl openstack adopt'] },
] as const)('somebody who writes $name=$wrong is told that it does nothing', ({ name, right, wrong, says }) => {
  const of = (value: string) => live(Builtin.Secret, 'a', { metadata: { annotations: { [Annotation[name]]: value } } });
  expect(misread(keystone, of(right))).toEqual([]);
  expect(misread(keystone, of(wrong))).toEqual([
    { type: 'Warning', reason: 'InvalidAnnotation', message: mentioning(Annotation[name], wrong, ...says) },
  ]);
});

it('somebody who asks for a retry where no Job runs is told where to', () => {
  const asked = live(Builtin.Secret, 'a', { metadata: { annotations: { [Annotation.retry]: 'now' } } });
  expect(misread(keystone, asked)).toEqual([]);
  expect(misread(mariadb, asked)).toEqual([
    { type: 'Warning', reason: 'InvalidAnnotation', message: mentioning(Annotation.retry, 'MariaDB') },
  ]);
});
