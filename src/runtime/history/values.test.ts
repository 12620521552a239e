import { expect, it } from 'vitest';
import { openStackControlPlane } from '../../machines/index.ts';
import { diffSpecField, setsValue } from './values.ts';

it('shows the old and the new selector of the node group that has changed', () => {
  const specWith = (role: string) => ({
    nodeGroups: [{ name: 'default' }, { name: 'gateways', selector: { matchLabels: { role } } }],
  });
  expect(diffSpecField(openStackControlPlane, 'spec.nodeGroups', specWith('gateway'), specWith('gatway'))).toEqual([
    {
      path: 'spec.nodeGroups[gateways].selector.matchLabels',
      action: 'changed',
      from: '{"role":"gateway"}',
      to: '{"role":"gatway"}',
    },
  ]);
});

it('shows no value of an option', () => {
  const specWith = (value: string) => ({
    nova: { extraConfig: [{ file: 'nova.conf', section: 'a', key: 'name', value }] },
  });
  expect(diffSpecField(openStackControlPlane, 'spec.nova.extraConfig', specWith('first'), specWith('second'))).toEqual([
    { path: 'spec.nova.extraConfig', action: 'changed' },
  ]);
});

it.each([
  [{ a: '1' }, { a: '2' }, true],
  [{ a: '1' }, { b: '1' }, true],
  [['a'], ['b'], true],
  [{ a: '1', b: '1' }, { a: '1' }, false],
  [['a', 'b'], ['b'], false],
  [{ a: '1' }, undefined, false],
])('tells whether the edit from %j to %j sets a value', (before, after, expected) => {
  expect(setsValue('spec.field', { field: before }, { field: after })).toBe(expected);
});
