import { expect, it } from 'vitest';
import { maskAddressRange } from './ip-address.ts';

it.each([
  ['10.0.0.5/24', '10.0.0.0/24'],
  ['10.0.255.5/20', '10.0.240.0/20'],
  ['10.0.0.5/32', '10.0.0.5/32'],
  ['10.0.0.5/0', '0.0.0.0/0'],
  ['2001:DB8:0:0:ffff::1/68', '2001:db8:0:0:f000::/68'],
  ['2001:db8::1/128', '2001:db8::1/128'],
  ['::1.2.3.4/8', '::/8'],
  ['10.0.0.5', '10.0.0.5'],
  ['nodes/24', 'nodes/24'],
])('masks the address range %s to %s', (range, masked) => {
  expect(maskAddressRange(range)).toBe(masked);
});
