/** Sends the downloads of the real Glance packages through a proxy, with the variables that the operator sets. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { httpProxyEnv } from '../../src/machines/resources/network/http-proxy.ts';
import { pythonPathForRelease } from './package-options.ts';
import { runSubprocess } from './subprocess.ts';
import { patchSource } from '../support/patches.ts';

/** The proxy refuses the tunnel, so only the first download returns data. */
const program = `${patchSource('glance-http-proxy')}
import contextlib, socket
import glance.async_.flows._internal_plugins, glance.common.config
from glance.common.scripts import utils
socket.setdefaulttimeout(5)
print(utils.get_image_data_iter("http://8.8.8.8/image")[0].read(5), end="")
with contextlib.suppress(Exception):
    utils.get_image_data_iter("https://8.8.8.8/image")`;

it.each(Object.keys(supportedReleases).slice(-2))('Glance %s downloads images through the proxy', async (release) => {
  const requests: string[] = [];
  const proxy = createServer(({ url, headers }, response) => {
    requests.push(`GET ${url} ${headers['proxy-authorization']}`);
    response.end('image');
  }).on('connect', ({ url, headers }, socket) => {
    requests.push(`CONNECT ${url} ${headers['proxy-authorization']}`);
    socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void proxy.close());
  const env = httpProxyEnv({ url: `http://user:p%40ss@127.0.0.1:${(proxy.address() as AddressInfo).port}` });

  const { stdout, stderr } = await runSubprocess([pythonPathForRelease(release), '-c', program], '', env);
  expect(stdout, stderr).toBe("b'image'");
  const login = `Basic ${btoa('user:p@ss')}`;
  expect(requests).toEqual([`GET http://8.8.8.8/image ${login}`, `CONNECT 8.8.8.8:443 ${login}`]);
});
