/**
 * Checks the Host and Origin headers of a request to an unauthenticated loopback server. Returns the reason for
 * rejecting the request, or undefined if it is allowed.
 *
 * Any website can make a local browser send requests to a loopback address. Such requests have a foreign Host header
 * (DNS rebinding) or a foreign Origin header.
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
