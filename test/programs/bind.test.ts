/** Runs the BIND of the test images with the configuration of Designate's DNS servers. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { dnsPort, dnsServerFiles } from '../../src/machines/openstack/kinds/designate/dns-servers.ts';
import { ImageChroot } from '../e2e/schema-compatibility/chroot.ts';
import { createRenderContext } from '../support/render-context.ts';
import { renderTemplate } from '../support/secret-template.ts';
import { reservePort } from './reserve-port.ts';

const port = await reservePort();
let chroot: ImageChroot;

beforeAll(async () => {
  chroot = await ImageChroot.open();
  const config = renderTemplate(dnsServerFiles(createRenderContext())['named.conf'] ?? [], () => 'a'.repeat(44));
  const local = config.replace(`${dnsPort} { any; }`, `${port} { 127.0.0.1; }`);
  chroot.writeFile('/named.conf', `${local} zone "a" { type primary; file "a"; };`);
  chroot.writeFile('/var/lib/named/a', '@ 60 SOA ns.b. mail.b. 1 60 60 60 60\n@ 60 NS ns.b.\n');
  await chroot.run('named-checkconf', '/named.conf');
  const named = chroot.start('/usr/sbin/named', '-g', '-n', '2', '-c', '/named.conf');
  await vi.waitFor(() => expect(named.output()).toMatch(/ running\n/), { timeout: 120_000 });
});
afterAll(() => chroot.close());

it.each([
  { client: '127.0.1.1', isLimited: true },
  { client: '127.0.0.1', isLimited: false },
])('drops no response to a flood from $client, and truncates some: $isLimited', async ({ client, isLimited }) => {
  const socket = createSocket('udp4').bind(0, client);
  onTestFinished(() => void socket.close());
  const soaQuery = Buffer.from('00010000000100000000000001610000060001', 'hex');
  const isTruncated: boolean[] = [];
  while (isTruncated.length < 2000) {
    socket.send(soaQuery, port, '127.0.0.1');
    const [response] = (await once(socket, 'message')) as [Buffer];
    isTruncated.push((response.readUInt8(2) & 2) !== 0);
  }
  expect(isTruncated.slice(0, 100)).not.toContain(true);
  expect(isTruncated.includes(true)).toBe(isLimited);
});
