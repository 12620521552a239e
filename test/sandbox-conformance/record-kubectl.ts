/**
 * Usage: `node test/sandbox-conformance/record-kubectl.ts KUBECONFIG KUBECTL`.
 *
 * Records the requests that the kubectl commands below send to a real API server. `scenarios/kubectl.ts` replays them.
 * Discovery requests are omitted because they involve no test objects. Watches are omitted because they depend on
 * timing.
 */
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { format, resolveConfig } from 'prettier';
import { withConformanceSetup } from './suite.ts';
import { connectToRealApiServer } from './real-target.ts';

interface RecordedRequest {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: unknown;
  readonly as: string;
}

const [kubeconfig = '', kubectl = ''] = process.argv.slice(2);
const namespace = 'contract-kubectl';
const target = connectToRealApiServer(kubeconfig);
const folder = mkdtempSync(join(tmpdir(), 'contract-kubectl-'));
const recorded: RecordedRequest[] = [];
/**
 * Maps each resourceVersion and UID from a response to a placeholder. The placeholder replaces that value in later
 * recorded requests.
 */
const placeholders = new Map<string, string>();

const server = createServer((request, response) => {
  const chunks: Buffer[] = [];
  request.on('data', (chunk: Buffer) => void chunks.push(chunk));
  request.on(
    'end',
    () => void forward(request.method ?? '', request.url ?? '', request.headers, Buffer.concat(chunks).toString()),
  );

  async function forward(
    method: string,
    path: string,
    requestHeaders: Record<string, unknown>,
    body: string,
  ): Promise<void> {
    const headers: Record<string, string> = {};
    for (const name of ['accept', 'content-type', 'user-agent']) {
      if (typeof requestHeaders[name] === 'string')
        headers[name] = name === 'accept' ? withoutProtobuf(requestHeaders[name]) : requestHeaders[name];
    }
    const upstream = await target.send({ method, path, headers, ...(body === '' ? {} : { body }) });
    if (/^\/apis?\/.*namespaces\//.test(path) && !path.includes('watch=true'))
      recordRequest(method, path, headers, body, upstream.text);
    response.writeHead(upstream.status, { 'content-type': upstream.contentType });
    response.end(upstream.text);
  }
});

function recordRequest(
  method: string,
  path: string,
  headers: Record<string, string>,
  body: string,
  responseText: string,
): void {
  const as = `r${recorded.length + 1}`;
  const withPlaceholders = (text: string): string =>
    [...placeholders].reduce(
      (result, [value, name]) => result.replaceAll(value, name),
      text.replaceAll(namespace, '{ns}'),
    );
  const userAgent = (headers['user-agent'] ?? '').replace(/\/.*/, '/v1 (suite)');
  const accept = headers['accept'] === undefined ? {} : { Accept: headers['accept'] };
  const type = headers['content-type'] === undefined ? {} : { 'Content-Type': headers['content-type'] };
  recorded.push({
    method,
    path: withPlaceholders(decodeURIComponent(path)),
    headers: { ...accept, ...type, 'User-Agent': userAgent },
    ...(body === '' ? {} : { body: JSON.parse(withPlaceholders(body)) as unknown }),
    as,
  });
  const { metadata } = JSON.parse(responseText) as { metadata?: { uid?: string; resourceVersion?: string } };
  if (metadata?.uid === undefined) return;
  placeholders.set(metadata.uid, `{uid:${as}}`);
  placeholders.set(`"resourceVersion":"${metadata.resourceVersion}"`, `"resourceVersion":"{rv:${as}}"`);
}

/** Removes protobuf from an Accept header. kubectl also accepts JSON, and only JSON responses can be compared. */
function withoutProtobuf(accept: string): string {
  const kept = accept.split(',').filter((type) => !type.trim().startsWith('application/vnd.kubernetes.protobuf'));
  return kept.length === 0 ? 'application/json' : kept.join();
}

const writeManifest = (name: string, object: object): string => {
  const path = join(folder, `${name}.json`);
  writeFileSync(path, JSON.stringify(object));
  return path;
};
const configMap = (data: object) => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' }, data });
const secret = (data: object) => ({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 's' }, stringData: data });
const widget = (spec: object) => ({
  apiVersion: 'contract.example.com/v1',
  kind: 'Widget',
  metadata: { name: 'w' },
  spec,
});
const memcached = (spec: object) => ({
  apiVersion: 'openstack.k8s.io/v1alpha1',
  kind: 'Memcached',
  metadata: { name: 'm' },
  spec,
});
const service = {
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name: 'svc' },
  spec: { clusterIP: 'None', ports: [{ port: 5 }] },
};

const editor = join(folder, 'editor.sh');
writeFileSync(editor, '#!/bin/sh\nsed -i "s/two/three/" "$1"\n');
chmodSync(editor, 0o755);

const commands: readonly (readonly string[])[] = [
  ['apply', '-f', writeManifest('a1', configMap({ k: 'one' }))],
  ['apply', '-f', writeManifest('a1', configMap({ k: 'one' }))],
  ['apply', '-f', writeManifest('a2', configMap({ k: 'two', l: 'x' }))],
  ['get', 'configmap', 'a'],
  ['get', 'configmap', 'a', '-o', 'yaml'],
  ['get', 'configmaps', '--field-selector', 'metadata.name=a', '-o', 'wide'],
  ['get', 'configmap', 'a', '-o', 'name'],
  ['get', 'configmap', 'none'],
  ['edit', 'configmap', 'a'],
  ['label', 'configmap', 'a', 'team=x'],
  ['annotate', 'configmap', 'a', 'note=y'],
  ['get', 'configmaps', '-l', 'team=x'],
  ['patch', 'configmap', 'a', '--type', 'merge', '-p', '{"data":{"m":"1"}}'],
  ['patch', 'configmap', 'a', '--type', 'json', '-p', '[{"op":"remove","path":"/data/m"}]'],
  ['patch', 'configmap', 'a', '-p', '{"data":{"n":"1"}}'],
  ['describe', 'configmap', 'a'],
  ['diff', '-f', writeManifest('a3', configMap({ k: 'four' }))],
  ['apply', '--server-side', '-f', writeManifest('a4', configMap({ k: 'three', l: 'x' }))],
  ['apply', '--server-side', '--field-manager', 'other', '-f', writeManifest('a5', configMap({ k: 'five' }))],
  [
    'apply',
    '--server-side',
    '--field-manager',
    'other',
    '--force-conflicts',
    '-f',
    writeManifest('a5', configMap({ k: 'five' })),
  ],
  ['create', '-f', writeManifest('s1', secret({ k: 'v' }))],
  ['create', '-f', writeManifest('s1', secret({ k: 'v' }))],
  ['replace', '-f', writeManifest('s2', secret({ k: 'w' }))],
  ['describe', 'secret', 's'],
  ['delete', '-f', writeManifest('s2', secret({ k: 'w' })), '--wait=false'],
  ['apply', '-f', writeManifest('svc', service)],
  ['get', 'service', 'svc', '-o', 'json'],
  ['delete', 'service', 'svc', '--wait=false'],
  ['apply', '-f', writeManifest('w1', widget({ size: 2 }))],
  ['apply', '-f', writeManifest('w2', widget({ size: 4, color: 'blue' }))],
  ['apply', '-f', writeManifest('w3', widget({ sise: 4 }))],
  ['apply', '-f', writeManifest('w4', widget({ size: 44 }))],
  ['get', 'widgets'],
  ['get', 'widget', 'w', '-o', 'wide'],
  ['scale', 'widget', 'w', '--replicas', '5'],
  ['patch', 'widget', 'w', '--type', 'merge', '-p', '{"spec":{"color":null}}'],
  ['patch', 'widget', 'w', '--subresource', 'status', '--type', 'merge', '-p', '{"status":{"ready":1}}'],
  ['describe', 'widget', 'w'],
  ['delete', 'widget', 'w', '--wait=false'],
  ['apply', '-f', writeManifest('m1', memcached({}))],
  ['apply', '-f', writeManifest('m2', memcached({ replica: 1 }))],
  ['apply', '-f', writeManifest('m3', memcached({ replicas: 0 }))],
  ['get', 'memcached', 'm'],
  ['delete', 'memcached', 'm', '--wait=false'],
  ['delete', 'configmap', 'a', '--wait=false'],
  ['get', 'configmap', 'a', '--ignore-not-found'],
];

await withConformanceSetup(target, async () => {
  await target.send({
    method: 'POST',
    path: '/api/v1/namespaces',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } }),
  });
  await new Promise<void>((ready) => server.listen(0, '127.0.0.1', () => ready()));
  const { port } = server.address() as AddressInfo;
  const url = `http://127.0.0.1:${port}`;
  const env = { ...process.env, EDITOR: editor, KUBECONFIG: '/dev/null' };
  try {
    for (const command of commands) {
      const before = recorded.length;
      await promisify(execFile)(kubectl, ['--server', url, '--namespace', namespace, ...command], { env }).catch(
        () => undefined,
      );
      console.log(`${command.slice(0, 3).join(' ')}: ${recorded.length - before} requests`);
    }
  } finally {
    server.close();
    server.closeAllConnections();
    await target.send({ method: 'DELETE', path: `/api/v1/namespaces/${namespace}`, headers: {} });
    rmSync(folder, { recursive: true, force: true });
  }
});
await target.close();
const outputUrl = new URL('./scenarios/kubectl.json', import.meta.url);
const options = { ...(await resolveConfig(outputUrl)), parser: 'json' };
writeFileSync(outputUrl, await format(JSON.stringify(recorded), options));
console.log(`${recorded.length} requests`);
