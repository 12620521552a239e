import { beforeEach, describe, expect, it } from 'vitest';
import { cloud, out, err, cli, say, openTerminal, override } from '../../../test/support/terminal.ts';
import { run } from '../run.ts';

beforeEach(() => openTerminal());

describe('kubectl openstack ui', () => {
  const withPods = (readyReplicas: number): void => {
    const { admin } = cloud;
    const deployment = { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'openstack-operator' } };
    const get = () => Promise.resolve({ ...deployment, status: { readyReplicas } });
    const client = { ...admin, get } as unknown as typeof admin;
    override({ connect: () => Promise.resolve({ client, namespace: 'default' }) });
  };

  it('leads to the pages through kubectl, and says how to sign in once they answer', async () => {
    withPods(2);
    let tries = 0;
    let called: string[] = [];
    let end = (_: number): void => {};
    const forward = (args: readonly string[]): Promise<number> => {
      called = [...args];
      return new Promise((resolve) => (end = resolve));
    };
    override({ kubectl: forward, answers: () => Promise.resolve(++tries > 3) });
    const ended = run(['ui', '--context', 'site', '--port', '9000'], cli);
    await cloud.clock.advance(600);
    expect(out).toBe('');
    await cloud.clock.advance(600);
    expect(out).toContain('http://127.0.0.1:9000');
    expect(called.join(' ')).toBe(
      '--context site -n openstack-operator port-forward deployment/openstack-operator 9000:8081',
    );
    end(0);
    expect(await ended).toBe(0);
  });

  it('says nothing of pages that cannot be reached', async () => {
    withPods(1);
    override({ kubectl: () => Promise.resolve(1), answers: () => Promise.resolve(false) });
    expect(await say('ui')).toBe(3);
    expect(out).toBe('');
    withPods(0);
    expect(await say('ui')).toBe(3);
    expect(err).toContain('kubectl -n openstack-operator');
    expect(await say('ui', '--port', 'x')).toBe(3);
  });
});
