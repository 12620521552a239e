import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { toolCacheDir } from './tools.ts';

/** A real control plane with simulated nodes. Paths of files. */
export interface BareCluster {
  readonly name: string;
  readonly nodes: number;
  /** Where everything of it is. */
  readonly dir: string;
  /** With all rights. */
  readonly kubeconfig: string;
  readonly kubectl: string;
  readonly auditLog: string;
  /** What kubectl says, with all rights. */
  readonly runKubectl: (...args: string[]) => string;
  stop(): void;
}

/** With the CRDs and the RBAC in it, and no operator. */
export interface RealCluster extends BareCluster {
  /** With the rights that the manifest gives the operator. */
  readonly operatorKubeconfig: string;
}

/** Builds what is missing, and starts it anew; one of the same name is stopped. */
export function startBareCluster(name: string, options: { readonly nodes: number }): BareCluster {
  const stop = (): void => stopRealCluster(name);
  stop();
  run('bash', 'cluster/start.sh', '--name', name, '--kwok', String(options.nodes));
  const file = join(toolCacheDir, 'clusters', name, 'cluster.json');
  const { kubeconfig, bin, auditLog, dir } = JSON.parse(readFileSync(file, 'utf8')) as Record<string, string>;
  if (kubeconfig === undefined || bin === undefined || auditLog === undefined || dir === undefined)
    throw new Error(`${file} is not whole`);
  const kubectl = join(bin, 'kubectl');
  const runKubectl = (...args: string[]): string => run(kubectl, '--kubeconfig', kubeconfig, ...args);
  return { name, nodes: options.nodes, dir, kubeconfig, kubectl, auditLog, runKubectl, stop };
}

/** `of`: the tree whose manifests are applied, where it is another version's. */
export function startRealCluster(
  name: string,
  options: { readonly nodes: number; readonly sourceTree?: string },
): RealCluster {
  const { sourceTree = '.' } = options;
  const cluster = startBareCluster(name, options);
  const { runKubectl } = cluster;
  runKubectl('apply', '-f', 'config/namespace.yaml');
  runKubectl('apply', '-k', join(sourceTree, 'crds'));
  runKubectl('apply', '-k', join(sourceTree, 'config'));
  // The operator runs beside the cluster here, under the account that the manifest gives it.
  runKubectl('-n', 'openstack-operator', 'delete', 'deployment', 'openstack-operator', '--wait=true');
  runKubectl('wait', '--for=condition=Established', 'crd', '--all', '--timeout=60s');
  return { ...cluster, operatorKubeconfig: createOperatorKubeconfig(name, 'openstack-operator') };
}

/** With all that it has; nothing happens where there is none. */
export function stopRealCluster(name: string): void {
  run('bash', 'cluster/stop.sh', '--name', name, '--wipe');
}

/** With the rights of the operator's account in this namespace. A path. */
export function createOperatorKubeconfig(cluster: string, namespace: string): string {
  const groups = ['system:serviceaccounts', `system:serviceaccounts:${namespace}`, 'system:authenticated'];
  return createUserKubeconfig(cluster, `system:serviceaccount:${namespace}:openstack-operator`, ...groups);
}

/** With the rights that this user is given, and no others. A path. */
export function createUserKubeconfig(cluster: string, user: string, ...groups: readonly string[]): string {
  const printed = run('bash', 'cluster/user-kubeconfig.sh', '--name', cluster, user, ...groups).trim();
  return printed.split('\n').at(-1) ?? '';
}

function run(command: string, ...args: string[]): string {
  return execFileSync(command, args, { encoding: 'utf8', maxBuffer: 2 ** 26, stdio: ['ignore', 'pipe', 'inherit'] });
}
