/** Adapts the `oidc` auth provider of @kubernetes/client-node. */
import { KubeConfig } from '@kubernetes/client-node';

/** Returns a function that returns the Authorization header. It refreshes an expired ID token. */
export function createOidcProvider(config: object | null | undefined): () => Promise<string | undefined> {
  const library = new KubeConfig();
  const cluster = { name: 'unused', server: 'https:', skipTLSVerify: false };
  library.loadFromClusterAndUser(cluster, { name: 'user', authProvider: { name: 'oidc', config } });
  return async () => {
    const headers: Record<string, string> = {};
    await library.applyToHTTPSOptions({ headers });
    return headers['Authorization'];
  };
}
