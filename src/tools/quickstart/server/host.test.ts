import { expect, it } from 'vitest';
import { selectFloatingRange } from './host.ts';

it.each([
  [[], '172.30.0.0/24'],
  [['172.30.0.53/32'], '172.24.4.0/24'],
  [['172.16.0.0/12', 'fd00::1/32'], '192.168.233.0/24'],
])('avoids the used ranges %j', (used, expected) => expect(selectFloatingRange(used)).toBe(expected));

it('refuses a server that uses every candidate', () => {
  expect(() => selectFloatingRange(['10.0.0.0/8', '128.0.0.0/1'])).toThrow('another range');
});
