import { inspect } from 'node:util';
import { expect, it } from 'vitest';
import { findProxyInEnvironment } from './proxy.ts';

// The expected results are those of Go's `http.ProxyFromEnvironment`.
it.each([
  ['https://api.example.test', '', true],
  ['https://localhost:6443', '', false],
  ['https://127.8.0.1', '', false],
  ['https://[::1]:6443', '', false],
  ['https://api.example.test', 'other.test, *', false],
  ['https://api.example.test', 'other.test, EXAMPLE.test', false],
  ['https://example.test', 'example.test', false],
  ['https://myexample.test', 'example.test', true],
  ['https://example.test', '.example.test', true],
  ['https://api.example.test', '.example.test', false],
  ['https://example.test', '*.example.test', true],
  ['https://api.example.test', '*.example.test', false],
  ['https://example.test', 'example.test:443', false],
  ['https://example.test:6443', 'example.test:443', true],
  ['https://bücher.test', 'bücher.test', false],
  ['https://192.0.2.9:6443', '192.0.2.9', false],
  ['https://192.0.2.9:6443', '192.0.2.9:443', true],
  ['https://192.0.2.9:6443', '192.0.2.5/24', false],
  ['https://192.0.2.9:6443', '192.0.2.0/29', true],
  ['https://192.0.2.9:6443', '192.0.2.0/33,.9,192.0.2.*,:6443,,', true],
  ['https://example.test', '0.0.0.0/0', true],
  ['https://[2001:db8::1]', '2001:db8::/32', false],
  ['https://[2001:db8::1]', '2001:DB8:0::1', false],
  ['https://[2001:db8::1]:6443', '[2001:db8::1]:6443', false],
  ['https://[2001:db8::1]', '[2001:db8::1]:6443', true],
])('%s with NO_PROXY=%s uses the proxy: %s', (server, NO_PROXY, isProxied) => {
  expect(findProxyInEnvironment(server, { HTTPS_PROXY: 'http://proxy', NO_PROXY }) !== undefined).toBe(isProxied);
});

it.each([
  ['https://a.test', { https_proxy: 'lower:3128' }, 'http://lower:3128/'],
  ['https://a.test', { https_proxy: 'lower', HTTPS_PROXY: 'upper' }, 'http://upper/'],
  ['https://a.test', { https_proxy: 'user:secret@lower', HTTPS_PROXY: '' }, 'http://user:secret@lower/'],
  ['https://a.test', { HTTPS_PROXY: 'proxy', no_proxy: 'a.test' }, undefined],
  ['https://a.test', { HTTP_PROXY: 'proxy', ALL_PROXY: 'proxy' }, undefined],
  ['http://a.test', { HTTP_PROXY: 'socks5://proxy', HTTPS_PROXY: 'other' }, 'socks5://proxy'],
])('%s with %o uses %s', (server, env, proxy) => {
  expect(findProxyInEnvironment(server, env)).toBe(proxy);
});

it.each(['ftp://u:s3cret@proxy', 'http://u:s3cret#@proxy', 'u:1/s3cret@proxy', 'http://u:s3cret%@proxy'])(
  'rejects %s without quoting the password',
  async (HTTPS_PROXY) => {
    const error = await Promise.try(findProxyInEnvironment, 'https://a.test', { HTTPS_PROXY }).catch(inspect);
    expect(error).toContain('HTTPS_PROXY is not a valid proxy URL');
    expect(error).not.toContain('s3cret');
  },
);
