import { beforeEach, describe, expect, it } from 'vitest';
import {
  cliTestCluster,
  capturedStdout,
  capturedStderr,
  cliUnderTest,
  runCliCommand,
  resetCliFixture,
  overrideCliDependencies,
} from '../../../test/support/terminal.ts';
import { runCli } from '../run.ts';

beforeEach(() => resetCliFixture());

describe('kubectl openstack ui', () => {
  const setReadyOperatorPods = (readyReplicas: number): void => {
    const { admin } = cliTestCluster;
    const deployment = { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'openstack-operator' } };
    const get = () => Promise.resolve({ ...deployment, status: { readyReplicas } });
    const client = { ...admin, get } as unknown as typeof admin;
    overrideCliDependencies({ connect: () => Promise.resolve({ client, namespace: 'default' }) });
  };

  it('forwards the port with kubectl and prints the URL when the web UI responds', async () => {
    setReadyOperatorPods(2);
    let attempts = 0;
    let kubectlArgs: string[] = [];
    let exitKubectl = (_: number): void => {};
    const portForward = (args: readonly string[]): Promise<number> => {
      kubectlArgs = [...args];
      return new Promise((resolve) => (exitKubectl = resolve));
    };
    overrideCliDependencies({ kubectl: portForward, isWebUiReachable: () => Promise.resolve(++attempts > 3) });
    const exitCode = runCli(['ui', '--context', 'site', '--port', '9000'], cliUnderTest);
    await cliTestCluster.clock.advance(600);
    expect(capturedStdout).toBe('');
    await cliTestCluster.clock.advance(600);
    expect(capturedStdout).toContain('http://127.0.0.1:9000');
    expect(kubectlArgs.join(' ')).toBe(
      '--context site -n openstack-operator port-forward deployment/openstack-operator 9000:8081',
    );
    exitKubectl(0);
    expect(await exitCode).toBe(0);
  });

  it('prints no URL if the web UI is unreachable', async () => {
    setReadyOperatorPods(1);
    overrideCliDependencies({ kubectl: () => Promise.resolve(1), isWebUiReachable: () => Promise.resolve(false) });
    expect(await runCliCommand('ui')).toBe(3);
    expect(capturedStdout).toBe('');
    setReadyOperatorPods(0);
    expect(await runCliCommand('ui')).toBe(3);
    expect(capturedStderr).toContain('kubectl -n openstack-operator');
    expect(await runCliCommand('ui', '--port', 'x')).toBe(3);
  });
});
