import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { toolCacheDir } from './tools.ts';

/**
 * A real Kubernetes control plane with simulated nodes. `dir`, `kubeconfig`, `kubectl` and `auditLog` are file system
 * paths.
 */
export interface BareCluster {
  readonly name: string;
  readonly nodes: number;
  /** The directory that contains all files of the cluster. */
  readonly dir: string;
  /** The path of a kubeconfig with admin permissions. */
  readonly kubeconfig: string;
  readonly kubectl: string;
  readonly auditLog: string;
  /** Runs kubectl with admin permissions and returns its standard output. */
  readonly runKubectl: (...args: string[]) => string;
  stop(): void;
}

/** A real cluster with the operator's CRDs and RBAC objects installed, but no running operator. */
export interface RealCluster extends BareCluster {
  /** The path of a kubeconfig with the permissions of the operator's ServiceAccount. */
  readonly operatorKubeconfig: string;
}

/**
 * Starts an empty cluster, and builds any missing binaries first. An existing cluster with the same name is deleted.
 */
export function startBareCluster(name: string, options: { readonly nodes: number }): BareCluster {
  const stop = (): void => stopRealCluster(name);
  stop();
  run('bash', 'cluster/start.sh', '--name', name, '--kwok', String(options.nodes));
  const file = join(toolCacheDir, 'clusters', name, 'cluster.json');
  const { kubeconfig, bin, auditLog, dir } = JSON.parse(readFileSync(file, 'utf8')) as Record<string, string>;
  if (kubeconfig === undefined || bin === undefined || auditLog === undefined || dir === undefined)
    throw new Error(`${file} is incomplete`);
  const kubectl = join(bin, 'kubectl');
  const runKubectl = (...args: string[]): string => run(kubectl, '--kubeconfig', kubeconfig, ...args);
  return { name, nodes: options.nodes, dir, kubeconfig, kubectl, auditLog, runKubectl, stop };
}

/**
 * Starts a cluster and installs the CRDs and RBAC objects. Set `sourceTree` to install the manifests from a checkout of
 * another version.
 */
export function startRealCluster(
  name: string,
  options: { readonly nodes: number; readonly sourceTree?: string },
): RealCluster {
  const { sourceTree = '.' } = options;
  const cluster = startBareCluster(name, options);
  const { runKubectl } = cluster;
  runKubectl('apply', '-f', 'config/namespace.yaml');
  runKubectl('apply', '--server-side', '-k', join(sourceTree, 'crds'));
  runKubectl('apply', '-k', join(sourceTree, 'config'));
  // Deletes the operator's Deployment, because the tests run the operator outside the cluster. They use only the
  // ServiceAccount from the manifests.
  runKubectl('-n', 'openstack-operator', 'delete', 'deployment', 'openstack-operator', '--wait=true');
  runKubectl('wait', '--for=condition=Established', 'crd', '--all', '--timeout=60s');
  return { ...cluster, operatorKubeconfig: createOperatorKubeconfig(name, 'openstack-operator') };
}

/** Stops a cluster and deletes its data. Does nothing if the cluster does not exist. */
export function stopRealCluster(name: string): void {
  run('bash', 'cluster/stop.sh', '--name', name, '--wipe');
}

/** Writes a kubeconfig for the operator's ServiceAccount in `namespace`, and returns its path. */
export function createOperatorKubeconfig(cluster: string, namespace: string): string {
  const groups = ['system:serviceaccounts', `system:serviceaccounts:${namespace}`, 'system:authenticated'];
  return createUserKubeconfig(cluster, `system:serviceaccount:${namespace}:openstack-operator`, ...groups);
}

/** Writes a kubeconfig that authenticates as the given user and groups, and returns its path. */
export function createUserKubeconfig(cluster: string, user: string, ...groups: readonly string[]): string {
  const printed = run('bash', 'cluster/user-kubeconfig.sh', '--name', cluster, user, ...groups).trim();
  return printed.split('\n').at(-1) ?? '';
}

function run(command: string, ...args: string[]): string {
  return execFileSync(command, args, { encoding: 'utf8', maxBuffer: 2 ** 26, stdio: ['ignore', 'pipe', 'inherit'] });
}
