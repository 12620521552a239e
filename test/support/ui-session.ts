import { get, type IncomingHttpHeaders } from 'node:http';
import { text } from 'node:stream/consumers';

/** Sends a GET request to the proxy of the `ui` command. Unlike a browser, Node does not resolve `*.localhost`. */
export function getFromUiProxy(url: URL, headers: Record<string, string> = {}) {
  return new Promise<{ status: number | undefined; headers: IncomingHttpHeaders; body: string }>((resolve, reject) => {
    const options = { hostname: '127.0.0.1', agent: false, headers: { host: url.host, ...headers } };
    get(url, options, (response) => {
      text(response).then((body) => resolve({ status: response.statusCode, headers: response.headers, body }), reject);
    }).on('error', reject);
  });
}

/** Opens the sign-in link of the `ui` command as a browser does. `request` then sends the cookie that it has received. */
export async function openUiSession(link: string) {
  const url = new URL((await getFromUiProxy(new URL(link))).headers.location ?? link);
  const cookie = (await getFromUiProxy(url)).headers['set-cookie']?.[0]?.split(';')[0] ?? '';
  const request = (path: string, headers: Record<string, string> = {}) =>
    getFromUiProxy(new URL(path, url), { cookie, ...headers });
  return { url, request };
}
