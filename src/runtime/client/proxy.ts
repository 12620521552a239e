/** Selects the proxy for an API server with the rules of Go's `httpproxy` package, which kubectl uses. */
import { isIP } from 'node:net';
import { domainToASCII } from 'node:url';
import { matchAddressRanges } from '../../kube/ip-address.ts';

/**
 * Returns the proxy that HTTPS_PROXY, HTTP_PROXY and NO_PROXY select for `server`. The proxy support of Node.js has
 * other rules: it prefers the lowercase variables, ignores CIDR blocks, and also proxies loopback addresses.
 * @throws An error if the selected variable is not a proxy URL.
 */
export function findProxyInEnvironment(server: string, env: NodeJS.ProcessEnv = process.env): string | undefined {
  const { protocol, hostname, port } = new URL(server);
  const read = (name: string): string => env[name] || env[name.toLowerCase()] || '';
  const variable = protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY';
  const proxy = read(variable);
  if (proxy === '' || hostname === 'localhost') return undefined;
  const target = { host: hostname.replace(/^\[|\]$/g, ''), port: port || (protocol === 'https:' ? '443' : '80') };
  const exceptions = ['127.0.0.0/8', '::1', ...read('NO_PROXY').split(',')];
  if (exceptions.some((entry) => isMatch(entry.trim(), target))) return undefined;
  return parseProxyUrl(proxy.includes('://') ? proxy : `http://${proxy}`, variable);
}

/** Returns the normalized URL. The error names only `source`, because the URL can contain a password. */
export function parseProxyUrl(text: string, source: string): string {
  const url = URL.parse(text);
  // An unencoded `/`, `?` or `#` in a password ends the host early, and leaves the `@` in a later part of the URL.
  const isValid =
    url !== null &&
    /^(https?|socks5h?):$/.test(url.protocol) &&
    url.hostname !== '' &&
    !(url.pathname + url.search + url.hash).includes('@') &&
    !/%(?![\da-f]{2})/i.test(url.href);
  if (isValid) return url.href;
  throw new Error(
    `${source} is not a valid proxy URL. Use http://, https:// or socks5://, and percent-encode special characters in the password`,
  );
}

/** Returns true if an entry of NO_PROXY applies to the host and port. As in Go, a malformed entry matches nothing. */
function isMatch(entry: string, { host, port }: { readonly host: string; readonly port: string }): boolean {
  if (entry === '*') return true;
  if (/^[^/]+\/\d+$/.test(entry)) return matchAddressRanges([entry])(host);
  const [, ipv6, other, entryPort] = /^(?:\[(.+)\]|([^:]+)):(\d*)$/.exec(entry) ?? [];
  if (entryPort && entryPort !== port) return false;
  const name = ipv6 ?? other ?? entry;
  if (isIP(host) !== 0) return isIP(name) !== 0 && matchAddressRanges([`${name}/${isIP(name) === 4 ? 32 : 128}`])(host);
  // A leading dot excludes the domain itself.
  const domain = domainToASCII(name.replace(/^\*?\./, ''));
  return domain !== '' && (host.endsWith(`.${domain}`) || (host === domain && !/^\*?\./.test(name)));
}
