/**
 * Why a request to a server that asks nobody who he is, for only this machine can reach it, is refused all the same. A
 * browser on this machine can be sent here by a page of any site: that names its own host, or tells where it comes from.
 */
export function validateLoopbackHeaders(headers: {
  readonly host?: string | undefined;
  readonly origin?: string | undefined;
}): string | undefined {
  const { host = '', origin } = headers;
  const hostname = URL.canParse(`http://${host}`) ? new URL(`http://${host}`).hostname : '';
  if (!loopbackHostnames.has(hostname))
    return `The Host header '${host}' is not allowed. Connect to this server as 127.0.0.1 or localhost`;
  if (origin === undefined || origin === `http://${host}`) return undefined;
  return `Cross-origin requests from ${origin} are not allowed`;
}

const loopbackHostnames = new Set(['127.0.0.1', 'localhost', '[::1]']);
