/** Compares the connections that Pods can open with the ingress rules that the kinds declare. */
import { expect } from 'vitest';
import type { KubeObject } from '../../../src/kube/object.ts';
import { resolveIngressRules, type KindDefinition } from '../../../src/machines/engine/kind.ts';
import { kinds } from '../../../src/machines/index.ts';
import { kubectl, listObjects } from '../support/kubectl.ts';
import {
  controlPlaneName,
  controlPlaneNamespace as namespace,
  runAdminScript,
} from '../support/minimal-control-plane.ts';

interface ServicePort {
  readonly host: string;
  readonly port: number;
  /** The kind of the custom resource that owns the Service's Pods. */
  readonly kind: KindDefinition;
}

/** Connects to every Service port from an unrelated Pod, and from one Pod of each kind. */
export async function expectOnlyDeclaredConnections(): Promise<void> {
  // The console proxy has a Service, but it has Pods only if consoles are exposed.
  const services = await listObjects(
    namespace,
    'services',
    `--field-selector=metadata.name!=${controlPlaneName}-nova-novncproxy`,
  );
  const targets = services.flatMap((service): ServicePort[] => {
    const { ports, selector } = service['spec'] as { ports: { name: string; port: number }[]; selector: Labels };
    // Services that exist only for DNS declare the placeholder port `none`.
    const realPorts = ports.filter(({ name }) => name !== 'none');
    return realPorts.map(({ port }) => ({ host: service.metadata.name, port, kind: kindOf(selector) }));
  });
  const attempts = targets.map(
    ({ host, port }) => `timeout 30 bash -c ': <>/dev/tcp/${host}/${port} && echo ${host}:${port}' 2>/dev/null &`,
  );
  const script = [...attempts, 'wait'].join('\n');
  const listAllowed = (client?: KindDefinition): string[] =>
    targets.flatMap((target) => (isAllowed(client, target) ? `${target.host}:${target.port}` : [])).toSorted();

  expect(listAllowed()).not.toContainEqual(expect.stringMatching(/-(mariadb|rabbitmq|memcached|ovn)/));
  const workloads = await listObjects(namespace, 'deployments,statefulsets');
  const clients = new Map(workloads.map((workload) => [kindOf(workload.metadata.labels), workload]));
  // The scans run concurrently, because a blocked connection can last until its timeout.
  await Promise.all([
    runAdminScript(script).then((reached) => expect(reached.toSorted()).toEqual(listAllowed())),
    ...Array.from(clients, async ([client, { kind, metadata }]) => {
      const output = await kubectl(['exec', '-n', namespace, `${kind}/${metadata.name}`, '--', 'bash', '-c', script]);
      expect(output.trim().split('\n').toSorted(), `from ${metadata.name}`).toEqual(listAllowed(client));
    }),
  ]);
}

type Labels = KubeObject['metadata']['labels'];

function kindOf(labels: Labels): KindDefinition {
  const kind = kinds.find(({ type }) => type.kind.toLowerCase() === labels?.['app.kubernetes.io/name']);
  if (kind === undefined) throw new Error(`no kind has the labels ${JSON.stringify(labels)}`);
  return kind;
}

function isAllowed(client: KindDefinition | undefined, { kind, port }: ServicePort): boolean {
  const { publicPorts = [], dependents = [], otherKinds = {}, dependentKinds } = resolveIngressRules(kind, kinds);
  if (client === kind || publicPorts.includes(port)) return true;
  const name = client?.type.kind ?? '';
  return (dependentKinds.includes(name) && dependents.includes(port)) || otherKinds[name]?.includes(port) === true;
}
