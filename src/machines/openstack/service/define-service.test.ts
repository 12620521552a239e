import { expect, it } from 'vitest';
import { defaultPlural, defineOpenStackService } from './define-service.ts';

it.each([
  ['Nova', 'novas'],
  ['Pantry', 'pantries'],
  ['Gateway', 'gateways'],
  ['Atlas', 'atlases'],
  ['Mailbox', 'mailboxes'],
  ['Search', 'searches'],
])('derives the plural of %s as %s', (kind, plural) => {
  expect(defaultPlural(kind)).toBe(plural);
});

it('uses the default plural unless the service sets one', () => {
  const options = {
    kind: 'Index',
    description: 'For tests.',
    image: 'index-api',
    uid: 42499,
    catalog: { type: 'index' },
    api: { port: 8642, wsgi: 'index.wsgi:application', healthPath: '/' },
    database: { sync: ['index-manage'], rollback: 'unsupported' },
    config: { '/etc/index/index.conf': () => ({}) },
    restrictedOptions: [],
  } as const;
  expect(defineOpenStackService(options).type.plural).toBe('indexes');
  expect(defineOpenStackService({ ...options, plural: 'indices' }).type.plural).toBe('indices');
});
