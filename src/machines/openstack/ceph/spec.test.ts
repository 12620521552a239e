import { expect, it } from 'vitest';
import { testCeph } from '../../../../test/support/ceph.ts';
import { cephClusterField, cephUserFields, listMonitorAddresses } from './spec.ts';

it.each([
  ['mon-a.example.org', 'mon-a.example.org'],
  ['v2:192.0.2.1:13300', 'v2:192.0.2.1:13300'],
  ['a=192.0.2.1:6789', '192.0.2.1:6789'],
  ['192.0.2.1:6789/0', '192.0.2.1:6789'],
  ['v2:192.0.2.1:3300/0', 'v2:192.0.2.1:3300'],
  ['[v2:192.0.2.1:3300]', 'v2:192.0.2.1:3300'],
  ['[v2:192.0.2.1:3300/0,v1:192.0.2.1:6789/0]', 'v2:192.0.2.1:3300'],
  ['[2001:db8::1]', '[2001:db8::1]'],
  ['a=[2001:db8::1]:6789', '[2001:db8::1]:6789'],
  ['[v2:[2001:db8::1]:3300]', 'v2:[2001:db8::1]:3300'],
  ['[v2:[2001:db8::1]:3300/0,v1:[2001:db8::1]:6789/0]', 'v2:[2001:db8::1]:3300'],
])('accepts the monitor %s, and passes it to the clients as %s', (monitor, address) => {
  expect(listMonitorAddresses(cephClusterField.parse({ ...testCeph, monitors: [monitor] }))).toEqual([address]);
});

it.each([
  ['cinder.2', true],
  ['clients.cinder', true],
  ['client.cinder', false],
  ['.cinder', false],
])('judges the user name %s as valid: %s', (user, isValid) => {
  expect(cephUserFields('cinder').user.safeParse(user).success).toBe(isValid);
});
