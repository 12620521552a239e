import { expect, it } from 'vitest';
import { openStackControlPlane } from '../../machines/index.ts';
import { diffSpecField } from './values.ts';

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
