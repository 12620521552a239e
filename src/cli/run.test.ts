import { beforeEach, describe, expect, it } from 'vitest';
import { isReady } from '../../test/support/cloud.ts';
import { mentions, stableText } from '../../test/support/messages.ts';
import {
  cloud,
  out,
  err,
  cli,
  say,
  lead,
  bringUp,
  openTerminal,
  override,
  expectWording,
} from '../../test/support/terminal.ts';
import { ApiError } from '../kube/errors.ts';
import { Annotation } from '../machines/engine/annotations.ts';
import type { Cause } from '../machines/engine/status/stored.ts';
import { kinds } from '../machines/index.ts';
import type { Why } from './answers.ts';
import { run } from './run.ts';

beforeEach(() => openTerminal());

function causeIn(kind: string): Cause | undefined {
  return (cloud.cr(kind, kind.toLowerCase())?.['status'] as { cause?: Cause } | undefined)?.cause;
}

/** Runs a command with `-o json` and returns the parsed output. */
async function jsonOf<T>(...args: string[]): Promise<T> {
  await say(...args, '-o', 'json');
  return JSON.parse(out) as T;
}

describe('kubectl openstack', () => {
  it('status tells how all stand, and ends with 0 where all is Ready', async () => {
    await bringUp();
    expect(await say('status')).toBe(0);
    expect(out).toMatch(/^✓ MariaDB\/mariadb +Ready/m);
    expectWording();
  });

  it('says what nobody has looked at, with no operator at all', async () => {
    await cloud.apply('Keystone', 'keystone');
    expect(await say('status')).toBe(1);
    expect(out).not.toMatch(/^\?/m);
    expectWording();
    await cloud.clock.advance(60_000);
    expect(await say('status')).toBe(1);
    expect(out).toMatch(/^\? Keystone\/keystone /m);
    expect(out).toContain('kubectl apply -k config/');
    expectWording();
    expect(await say('why', 'keystone/keystone')).toBe(1);
    expectWording();
    expect(await jsonOf('why', 'keystone/keystone')).toMatchObject({ health: 'unknown' });
  });

  it('says of an operator that speaks no more since when, and vouches for nothing', async () => {
    const stop = await bringUp();
    expect(await say('status')).toBe(0);
    await stop();
    await cloud.clock.advance(3_600_000);
    for (const command of ['status', 'why']) {
      expect(await say(command)).toBe(1);
      expect(out).toMatch(/^Warning: .*1h0m/);
      expectWording();
      expect(out).not.toContain('✓');
    }
    expect(await say('why', 'keystone')).toBe(1);
    expect(out).toMatch(/^\? Keystone\/keystone .*Ready/m);
    expectWording();
    expect(await say('status', '-o', 'json')).toBe(1);
    expect(JSON.parse(out)).toMatchObject({ items: [{ health: 'unknown' }, {}, {}] });
    expect(err).toMatch(/^Warning: .*1h0m/);
  });

  it('is not misled by a clock that is wrong', async () => {
    await bringUp();
    await cloud.clock.advance(60_000);
    const { clock } = cloud;
    override({
      clock: {
        ...cli.clock,
        now: () => clock.now() + 600_000,
        monotonic: () => clock.monotonic(),
        after: (ms, then) => clock.after(ms, then),
      },
    });
    expect(await say('status')).toBe(0);
    expect(out).not.toMatch(/^\?/m);
    expect(out).toContain('✓ Keystone/keystone');
  });

  it('tells who may not read the Lease that it does not know, and the rest', async () => {
    await bringUp();
    await cloud.clock.advance(60_000);
    const { admin } = cloud;
    const get: typeof admin.get = (type, ...rest) =>
      type.kind === 'Lease' ? Promise.reject(new ApiError('Forbidden', 'no')) : admin.get(type, ...rest);
    override({ connect: () => Promise.resolve({ client: { ...admin, get }, namespace: 'default' }) });
    expect(await say('status')).toBe(0);
    expect(out).toMatch(/^.*Lease[^]*✓ Keystone\/keystone/);
    expectWording();
  });

  it('why alone tells each cause once, with all that it holds up', async () => {
    await lead();
    cloud.world.faults.begin('image-missing:mariadb-server');
    for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await cloud.apply(kind, kind.toLowerCase());
    const reason = (kind: string) => causeIn(kind)?.reason;
    await cloud.clock.until(
      () => reason('MariaDB') === 'ImagePullBackOff' && isReady(cloud.cr('Memcached', 'memcached')),
      600_000,
    );
    expect(await say('why')).toBe(2);
    expect(out).toMatch(/^✕ MariaDB\/mariadb .*SecretsReady/m);
    expect(out).toMatch(mentions('Pod/mariadb-0', 'Keystone/keystone'));
    expectWording();
    expect(out).toContain('kubectl -n default describe pod/mariadb-0');
    expect(await say('why', '-o', 'json')).toBe(2);
    expect(JSON.parse(out)).toMatchObject({
      items: [{ name: 'mariadb', health: 'failed', pod: { name: 'mariadb-0' }, blocks: ['Keystone/keystone'] }],
    });
    expect(await say('why', 'keystone')).toBe(1);
    expect(out).toContain('MariaDB/mariadb → Pod/mariadb-0');
    expect(out).toContain('✕ DBCreated');
    expectWording();
    cloud.world.faults.end('image-missing:mariadb-server');
    await cloud.clock.until(() => isReady(cloud.cr('Keystone', 'keystone')), 600_000);
    expect(await say('why')).toBe(0);
    expectWording();
    expect(await jsonOf('why')).toEqual({ items: [] });
  });

  it('tells an outage from a change, and afterwards from when to when it was', async () => {
    await bringUp();
    await cloud.clock.advance(3_600_000);
    cloud.world.faults.begin('pod-crash:mariadb-server');
    await cloud.clock.until(
      () => causeIn('Keystone')?.kind === 'MariaDB' && causeIn('MariaDB')?.reason === 'CrashLoopBackOff',
      600_000,
    );
    await cloud.clock.advance(60_000);
    expect(await say('why')).toBe(2);
    expectWording();
    expect(out).toContain('kubectl -n default logs pod/mariadb-0 -c mariadb --previous');
    const [outage] = (await jsonOf<{ items: Why[] }>('why')).items;
    expect(outage).toMatchObject({ name: 'mariadb', pod: { container: 'mariadb', ended: { exitCode: 1 } } });
    expect(isCausedByChange(outage!)).toBe(false);
    await say('history', '--since', '10m', '-o', 'wide');
    expect(out).toMatch(/1m0s.* ✕ MariaDB\/mariadb +Ready +Degraded +StatefulSet.*Keystone\/keystone.*\n$/);
    expectWording();
    cloud.world.faults.end('pod-crash:mariadb-server');
    await cloud.clock.until(() => isReady(cloud.cr('Keystone', 'keystone')), 600_000);
    await cloud.clock.advance(1.25 * 3_600_000);
    await say('history', '--since', '12h', 'keystone');
    expect(out).toMatch(
      /Z \(\d+m\d+s\) +✕ Keystone\/keystone +Ready +Degraded +MariaDB\/mariadb.*Degraded.*StatefulSet/,
    );
    expectWording();
    await say('history', '--since', '1h');
    expectWording();
    expect(await jsonOf('history', '--since', '1h')).toEqual({ items: [] });
  });

  it('knows the change that broke it', async () => {
    await bringUp();
    await cloud.clock.advance(3_600_000);
    cloud.world.faults.begin('image-missing:keystone-api');
    await cloud.apply('Keystone', 'keystone', { image: 'quay.io/openstack.kolla/keystone:2026.1-debian-bookworm' });
    await cloud.clock.until(() => causeIn('Keystone')?.reason === 'ImagePullBackOff', 600_000);
    await say('why');
    expectWording();
    const [why] = (await jsonOf<{ items: Why[] }>('why')).items;
    expect(why?.changed).toMatchObject({ what: 'spec', by: 'kubectl' });
    expect(isCausedByChange(why!)).toBe(true);
  });

  it.each([
    ['MariaDB', 'its spec was changed', 'spec', { spec: { galeraEnabled: true } }],
    [
      'Keystone',
      'a rotation was asked for',
      'rotation',
      { metadata: { annotations: { [Annotation.rotate]: 'db-password=1' } } },
    ],
  ])('is no outage while %s starts anew, for %s', async (kind, _, what, patch) => {
    await bringUp();
    await cloud.clock.advance(3_600_000);
    const ref = { namespace: 'default', name: kind.toLowerCase() };
    await cloud.admin.mergePatch(kinds.find(({ declaration }) => declaration.kind === kind)!.type, ref, patch);
    const isUp = (): boolean => isReady(cloud.cr(kind, ref.name));
    expect(await cloud.clock.until(() => !isUp(), 600_000)).toBe(true);
    await say('why', `${kind}/${ref.name}`);
    expectWording();
    while (!isUp()) {
      const why = await jsonOf<Why>('why', `${kind}/${ref.name}`);
      if (!isUp()) expect([why.changed?.what, isCausedByChange(why)]).toEqual([what, true]);
      await cloud.clock.advance(1000);
    }
  });

  it('why is the sentence of the status, the steps, who is held by whom, and what to do', async () => {
    await lead();
    cloud.world.faults.begin('job-fail:db-sync');
    for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await cloud.apply(kind, kind.toLowerCase());
    const waits = () =>
      (cloud.cr('Keystone', 'keystone')?.['status'] as { waitingFor?: string } | undefined)?.waitingFor ?? '';
    await cloud.clock.until(() => causeIn('Keystone')?.reason === 'JobFailed', 600_000);
    expect(await say('why', 'keystone/keystone')).toBe(2);
    expect(out).toMatch(/^✕ Keystone\/keystone .*DBCreated/);
    expect(out.split('\n')[1]).toBe(waits());
    expect(out).toMatch(/✓ DBCreated +Job\/keystone-db-create/);
    expect(out).toContain('✕ DBSynced');
    expectWording();
    expect(out).toContain('kubectl -n default logs job/keystone-db-sync');
    expect(await say('why', 'keystones', 'keystone')).toBe(2);
    await say('why', 'keystone/keystone', '-o', 'json');
    expect(JSON.parse(out)).toMatchObject({
      message: waits(),
      health: 'failed',
      failures: 1,
      retryAt: expect.any(String),
      blockedBy: 'Job/keystone-db-sync',
    });
  });

  it('trace tells what a resource is built on, and what of it is not there', async () => {
    await lead();
    await cloud.apply('Keystone', 'keystone');
    await cloud.apply('Memcached', 'memcached');
    await cloud.clock.advance(30_000);
    expect(await say('trace', 'keystone/keystone')).toBe(1);
    expect(out.split('\n')).toEqual([
      expect.stringMatching(/^◷ Keystone\/keystone {2}SecretsReady .*MariaDB\/mariadb/),
      expect.stringMatching(/^ {3}✕ MariaDB\/mariadb /),
      '   ✓ Memcached/memcached  Ready',
      '',
    ]);
    expectWording();
    expect(await jsonOf('trace', 'keystone/keystone')).toMatchObject({
      uses: [
        { kind: 'MariaDB', exists: false },
        { kind: 'Memcached', exists: true },
      ],
    });
  });

  it('history tells every arrow with its cause', async () => {
    await bringUp();
    expect(await say('history', 'keystone/keystone')).toBe(0);
    expect(out).toMatch(/Keystone\/keystone +DBCreated +DBSynced .*Job\/keystone-db-sync/);
    expectWording();
    expect(out).not.toContain('MariaDB/mariadb');
  });

  it('history without a name is that of all, the newest last, and --since leaves out what is older', async () => {
    await bringUp();
    await cloud.clock.advance(3_600_000);
    await cloud.apply('Memcached', 'another');
    await cloud.clock.until(() => isReady(cloud.cr('Memcached', 'another')), 60_000);
    expect(await say('history', '-o', 'wide')).toBe(0);
    const times = out.split('\n').slice(1, -1);
    expect(times).toEqual([...times].sort((a, b) => a.slice(0, 20).localeCompare(b.slice(0, 20))));
    expect(times.at(-1)).toMatch(/Memcached\/another +Deployed +Ready +\S/);
    expect(out).toContain('MariaDB/mariadb');
    await say('history', '--since', '30m', '-A');
    expectWording();
    expect(out).toMatch(/default +Memcached\/another/);
    expect(out).not.toContain('MariaDB/mariadb');
    await say('history', 'mariadb', '--since', '30m');
    expect(out).not.toContain('MariaDB/mariadb');
  });

  it('status -w tells what changes, and ends as soon as all is Ready', async () => {
    await lead();
    for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await cloud.apply(kind, kind.toLowerCase());
    cloud.world.faults.begin('image-missing:mariadb-server');
    const ended = run(['status', '-w'], cli);
    await cloud.clock.advance(20_000);
    cloud.world.faults.end('image-missing:mariadb-server');
    await cloud.clock.until(() => isReady(cloud.cr('Keystone', 'keystone')), 600_000);
    await cloud.clock.advance(2000);
    expect(await ended).toBe(0);
    expect(out.split('\n')[0]).toMatch(mentions(0, 3));
    expect(out).toMatch(/^\d\d:\d\d:\d\d ◷ Keystone\/keystone {2}SecretsReady .*MariaDB\/mariadb.*BackOff/m);
    expect(out).toMatch(/^\d\d:\d\d:\d\d ✓ Keystone\/keystone {2}Ready$/m);
    expect(stableText(out.trimEnd().split('\n').at(-1)!)).toMatchSnapshot();
    const lines = out.split('\n').map((line) => line.slice(9));
    expect(lines.filter((line, index) => line !== '' && line === lines[index - 1])).toEqual([]);
  });

  it('status -w tells what is gone', async () => {
    await cloud.apply('Keystone', 'keystone');
    await cloud.apply('Memcached', 'memcached');
    await lead();
    const ended = run(['status', '-w'], cli);
    await cloud.clock.until(() => isReady(cloud.cr('Memcached', 'memcached')), 60_000);
    await cloud.admin.delete(cloud.typeOf('Keystone'), { namespace: 'default', name: 'keystone' });
    await cloud.clock.until(() => cloud.cr('Keystone', 'keystone') === undefined, 60_000);
    await cloud.clock.advance(2000);
    expect(await ended).toBe(0);
    expect(out).toMatch(/^\S+ {3}Keystone\/keystone /m);
    // Lines without a status symbol: the deleted resource and the summary.
    expect(out.match(/(?<=^\d\S+ {3})\S.*/gm)).toMatchSnapshot();
  });

  it('graph draws the machine with where it is', async () => {
    await bringUp();
    await say('graph', 'keystone/keystone', '-o', 'svg');
    expect(out).toContain('data-state="Ready"');
    await say('graph', 'keystone/keystone');
    expect(out).toContain('class Ready here');
    expect(await say('graph', 'keystone/keystone', '-o', 'png')).toBe(3);
    expect(err).toMatch(mentions('svg', 'mermaid', 'json', 'png'));
    expectWording();
  });

  it('pause, resume and retry are annotations, and act', async () => {
    await bringUp();
    expect(await say('pause', 'memcached/memcached')).toBe(0);
    await cloud.clock.until(() => state('Memcached') === 'Paused', 60_000);
    expectWording();
    expect(await say('retry', 'memcached')).toBe(3);
    expect(err).toMatch(mentions('Memcached/memcached', 'kubectl openstack resume -n default'));
    expectWording();
    await say('resume', 'memcached/memcached');
    await cloud.clock.until(() => state('Memcached') === 'Ready', 60_000);
    await say('retry', 'keystone/keystone');
    expect(cloud.cr('Keystone', 'keystone')?.metadata.annotations?.[Annotation.retry]).toBeUndefined();
    expectWording();
    const end = cloud.world.behave(({ metadata }) => metadata.labels?.['app.kubernetes.io/instance'] === 'keystone', {
      neverReady: true,
    });
    await cloud.apply('Keystone', 'keystone', {
      extraConfig: [{ file: 'keystone.conf', section: 'DEFAULT', key: 'debug', value: 'true' }],
    });
    await cloud.clock.until(() => !isReady(cloud.cr('Keystone', 'keystone')), 60_000);
    end();
    await say('retry', 'keystone/keystone');
    expect(cloud.cr('Keystone', 'keystone')?.metadata.annotations?.['openstack.k8s.io/retry']).toMatch(/^\d{4}-/);
  });

  it('rotate takes the resource and what of it, and the resource alone for what there is', async () => {
    await bringUp();
    const annotations = () => cloud.cr('Keystone', 'keystone')?.metadata.annotations;
    expect(await say('rotate', 'keystone/keystone', 'db-password')).toBe(0);
    expect(annotations()?.[Annotation.rotate]).toMatch(/^db-password=\d{4}-/);
    expect(await say('rotate', 'keystone')).toBe(3);
    expect(err).toMatch(mentions('Keystone/keystone', 'db-password', 'admin-password', 'fernet-keys'));
    expectWording();
  });

  it('lets nothing in a message steer the terminal', async () => {
    await cloud.apply('Keystone', 'keystone');
    const evil = '\u001b[2Jgone\u0007\u009b31m';
    await cloud.admin.mergePatch(
      cloud.typeOf('Keystone'),
      { namespace: 'default', name: 'keystone' },
      { status: { waitingFor: evil } },
      { subresource: 'status' },
    );
    for (const args of [['status'], ['why', 'keystone/keystone'], ['trace', 'keystone/keystone']]) {
      await say(...args);
      expect(out).toContain('gone');
      // eslint-disable-next-line no-control-regex
      expect(out).not.toMatch(/[\u001b\u0007\u009b]/);
    }
  });
});

/** Returns true if the resource changed at most 10 minutes before it stopped being Ready. Otherwise it is an outage. */
function isCausedByChange({ wasReadyUntil, changed }: Why): boolean {
  expect(wasReadyUntil).toBeDefined();
  return changed !== undefined && Date.parse(wasReadyUntil!) - Date.parse(changed.at) <= 600_000;
}

function state(kind: string): string | undefined {
  return (cloud.cr(kind, kind.toLowerCase())?.['status'] as { state?: string } | undefined)?.state;
}
