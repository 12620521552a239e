import { fakeLogReader } from './pod-log.ts';
import type { CliEnvironment } from '../../src/tools/cli/environment.ts';
import type { KubeClient } from '../../src/kube/client.ts';
import type { Clock } from '../../src/kube/clock.ts';
import { Builtin } from '../../src/kube/object.ts';
import { kinds } from '../../src/machines/index.ts';

/**
 * Creates the CLI's dependencies for a test. Prompts are declined, `kubectl` succeeds without output, and both output
 * streams go to `print`.
 */
export function createTestCli(
  connection: { readonly client: KubeClient; readonly clock: Clock; readonly namespace?: string },
  print: (text: string) => void,
  overrides: Partial<CliEnvironment> = {},
): CliEnvironment {
  const { client, clock, namespace = 'default' } = connection;
  return {
    kinds,
    connect: () => Promise.resolve({ client, namespace }),
    readLog: fakeLogReader(),
    exec: () => Promise.reject(new Error('unexpected exec')),
    connectToPod: () => Promise.reject(new Error('unexpected port forward')),
    getBearerToken: () => Promise.resolve(undefined),
    download: () => Promise.resolve({ code: 1, tail: '' }),
    captureKubectl: () => Promise.resolve(''),
    prompt: () => Promise.resolve(false),
    openBrowser: () => {},
    saveClientFile: (name) => `/home/user/.config/openstack/${name}`,
    trapSignals: () => new AbortController().signal,
    clock,
    isTerminal: false,
    print,
    printError: print,
    ...overrides,
  };
}

/**
 * Renews the leader Lease, as a running operator does. Without it, the CLI warns that the operator is down as soon as a
 * resource is older than `reconcileGracePeriodMs`.
 */
export async function renewOperatorLease(client: KubeClient, clock: Clock): Promise<void> {
  const renewTime = new Date(clock.now()).toISOString().replace('Z', '000Z');
  await client.apply(Builtin.Lease, {
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: { namespace: 'operator', name: 'openstack-operator' },
    spec: { holderIdentity: 'test', leaseDurationSeconds: 15, renewTime },
  });
}
