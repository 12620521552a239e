/** Serves a Ready cloud with many compute nodes from the simulated API server. */
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { connect, type AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';
import { createServer, type Server } from 'node:tls';
import { deserialize, serialize } from 'node:v8';
import { generatePrivateKeyPem, issueCertificate } from '../src/effects/certificate.ts';
import { Builtin, type KubeObject } from '../src/kube/object.ts';
import { kinds } from '../src/machines/index.ts';
import { defaultOperatorConfig } from '../src/machines/openstack/operator.ts';
import { systemClock, systemRandom } from '../src/runtime/system.ts';
import { cachedCrdFor, createTestCluster, isReady, namespace } from '../src/testing/test-cluster.ts';
import { startSimulatedCluster } from '../src/tools/sandbox/cluster.ts';
import { startSandboxHttpServer, type SandboxHttpServer } from '../src/tools/sandbox/http/server.ts';

export { namespace };
export const operatorNamespace = 'openstack-operator';
export const controlPlaneSpec = { ovnNetwork: {} };

/** @param stateFile Stores the generated objects. If the file exists, its objects are served. */
export async function serveCloud(nodes: number, stateFile: string): Promise<SandboxHttpServer> {
  if (!existsSync(stateFile)) writeFileSync(stateFile, serialize(await deployCloud(nodes)));
  // As a copy, the cluster generates other UIDs than the stored ones.
  const world = startSimulatedCluster({ clock: systemClock, random: systemRandom, nodes: [], isCopy: true });
  world.api.store.remove(Builtin.Namespace, world.api.get(Builtin.Namespace, { name: namespace }));
  world.api.delete(Builtin.StorageClass, { name: 'standard' });
  for (const kind of kinds) world.api.create(Builtin.CustomResourceDefinition, cachedCrdFor(kind));
  // The cloud is at rest, so the controllers stay paused.
  world.pause();
  world.import(deserialize(readFileSync(stateFile)) as KubeObject[]);
  const server = await startSandboxHttpServer({ world });
  const proxy = await startTlsProxy(Number(new URL(server.url).port));
  return {
    url: `https://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    close: async () => {
      proxy.close();
      await server.close();
      world.stop();
    },
  };
}

/** A client uses the token of its kubeconfig only with TLS. The certificate is self-signed. */
async function startTlsProxy(port: number): Promise<Server> {
  const key = generatePrivateKeyPem(systemRandom, 'ECDSA-P256');
  const validity = { notBefore: systemClock.now(), notAfter: systemClock.now() + 86_400_000 };
  const cert = await issueCertificate(
    key,
    { subject: { commonName: 'bench' }, ...validity, usage: 'ca' },
    systemRandom,
  );
  const proxy = createServer({ key, cert }, (socket) => pipeline(socket, connect(port, '127.0.0.1'), socket, () => {}));
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  return proxy;
}

async function deployCloud(size: number): Promise<KubeObject[]> {
  const labels = {
    'openstack.k8s.io/network': `${namespace}.cloud-ovn`,
    'openstack.k8s.io/compute': `${namespace}.cloud-nova`,
  };
  const nodes = Array.from({ length: size }, (_, index) => ({
    name: `hypervisor-${String(index).padStart(4, '0')}.rack${Math.floor(index / 40)}.example.test`,
    address: `127.9.${Math.floor(index / 250)}.${(index % 250) + 1}`,
    labels,
  }));
  const { world, admin, clock, start, apply, cr } = await createTestCluster({
    kinds,
    nodes,
    epoch: systemClock.now() - 3_600_000,
    historyLength: 100,
    // The Pods become ready at different times, as real ones do. Equal timestamps would make the copy smaller.
    delays: { ready: [1000, 20_000], pull: [1000, 5000], controller: [1000, 1000] },
  });
  const metadata = { name: operatorNamespace };
  await admin.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata });
  const privileged = { 'pod-security.kubernetes.io/enforce': 'privileged' };
  await admin.mergePatch(Builtin.Namespace, { name: namespace }, { metadata: { labels: privileged } });
  const settings = { ...defaultOperatorConfig, allowPrivileged: true };
  const operator = await start({ settings, ownNamespace: operatorNamespace });
  await apply('OpenStackControlPlane', 'cloud', controlPlaneSpec);
  const { store } = world.api;
  const countGuards = (): number =>
    store.list(Builtin.Deployment).filter(({ metadata }) => metadata.name.includes('guard')).length;
  for (let minutes = 0; !isReady(cr('OpenStackControlPlane', 'cloud')) || countGuards() < size; minutes++) {
    if (minutes === 50) throw new Error(`the cloud did not become Ready with ${size} nodes`);
    await clock.advance(60_000);
  }
  await clock.advance(120_000);
  operator.kill();
  world.stop();
  const omitted = ['CustomResourceDefinition', 'Event'];
  return store.snapshot().objects.flatMap(({ object }) => (omitted.includes(object.kind) ? [] : object));
}
