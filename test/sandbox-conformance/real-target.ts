import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { createHttpConnection, type ApiServerTarget } from './http.ts';

/** Connects to the API server in a kubeconfig file. The kubeconfig must use client certificates. */
export function connectToRealApiServer(kubeconfig: string): ApiServerTarget {
  const config = parse(readFileSync(kubeconfig, 'utf8')) as Kubeconfig;
  const cluster = config.clusters[0]?.cluster;
  const user = config.users[0]?.user;
  if (cluster === undefined || user === undefined) throw new Error(`${kubeconfig} names no cluster or no user`);
  const tls = {
    ca: decodeBase64(cluster['certificate-authority-data']),
    cert: decodeBase64(user['client-certificate-data']),
    key: decodeBase64(user['client-key-data']),
  };
  const connection = createHttpConnection({ url: cluster.server, tls });
  // The timeout is long because deleting a namespace can be slow: the namespaces of earlier scenarios are queued for
  // deletion first.
  const waitTimeoutMs = 180_000;
  return { ...connection, name: 'the real server', waitTimeoutMs, close: () => Promise.resolve(connection.end()) };
}

function decodeBase64(data: string): string {
  return Buffer.from(data, 'base64').toString();
}

interface Kubeconfig {
  readonly clusters: { readonly cluster: { readonly server: string; readonly 'certificate-authority-data': string } }[];
  readonly users: {
    readonly user: { readonly 'client-certificate-data': string; readonly 'client-key-data': string };
  }[];
}
