import { beforeEach, describe, expect, it } from 'vitest';
import { isReady } from '../../test/support/cloud.ts';
import { cloud, out, err, cli, say, lead, bringUp, openTerminal, override } from '../../test/support/terminal.ts';
import { ApiError } from '../kube/errors.ts';
import { Annotation } from '../machines/engine/annotations.ts';
import type { Cause } from '../machines/engine/status/stored.ts';
import { kinds } from '../machines/index.ts';
import type { Cli } from './cli.ts';
import { run, usage } from './run.ts';

beforeEach(() => openTerminal());

function causeIn(kind: string): Cause | undefined {
  return (cloud.cr(kind, kind.toLowerCase())?.['status'] as { cause?: Cause } | undefined)?.cause;
}

describe('kubectl openstack', () => {
  it('status tells how all stand, and ends with 0 where all is Ready', async () => {
    await bringUp();
    expect(await say('status')).toBe(0);
    expect(out).toMatch(/^all 3 resources are Ready\n\n {2}RESOURCE +STATE +FOR +WAITS FOR\n✓ MariaDB\/mariadb +Ready/);
  });

  it('says what nobody has looked at, with no operator at all', async () => {
    await cloud.apply('Keystone', 'keystone');
    expect(await say('status')).toBe(1);
    expect(out).toMatch(/^0 of 1 resources are Ready\n/);
    await cloud.clock.advance(60_000);
    expect(await say('status')).toBe(1);
    expect(out).toMatch(/^\? no operator has ever led here: nobody keeps what follows up to date\n/);
    expect(out).toContain('kubectl apply -k config/');
    expect(out).toContain('0 of 1 resources were Ready; how they are now nobody knows');
    expect(await say('why', 'keystone/keystone')).toBe(1);
    expect(out).toContain('no operator has looked at it yet');
  });

  it('says of an operator that speaks no more since when, and vouches for nothing', async () => {
    const stop = await bringUp();
    expect(await say('status')).toBe(0);
    await stop();
    await cloud.clock.advance(3_600_000);
    for (const command of ['status', 'why']) {
      expect(await say(command)).toBe(1);
      expect(out).toMatch(/^\? no operator has spoken since \S+ \(1h0m ago\): what follows is what was true then\n/);
      expect(out).toContain('3 of 3 resources were Ready; how they are now nobody knows');
      expect(out).not.toContain('✓');
    }
    expect(await say('why', 'keystone')).toBe(1);
    expect(out).toContain('? Keystone/keystone  not known, in state Ready');
    expect(await say('status', '-o', 'json')).toBe(1);
    expect(JSON.parse(out)).toMatchObject({ items: [{ standing: 'unknown' }, {}, {}] });
    expect(err).toContain('no operator has spoken since');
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
    expect(out).toMatch(/^all 3 resources are Ready/);
  });

  it('tells who may not read the Lease that it does not know, and the rest', async () => {
    await bringUp();
    await cloud.clock.advance(60_000);
    const { admin } = cloud;
    const get: typeof admin.get = (type, ...rest) =>
      type.kind === 'Lease' ? Promise.reject(new ApiError('Forbidden', 'no')) : admin.get(type, ...rest);
    override({ connect: () => Promise.resolve({ client: { ...admin, get }, namespace: 'default' }) });
    expect(await say('status')).toBe(0);
    expect(out).toMatch(
      /^whether an operator runs is not known: you may not read its Lease in namespace operator\n\nall 3/,
    );
  });

  it.each([
    [
      ['-n', 'misspelt'],
      3,
      "there is no namespace 'misspelt'; there are some in default (1): -n NAMESPACE, or -A for all",
    ],
    [['-n', 'operator'], 1, "there is no resource in namespace 'operator'; there are some in default (1)"],
  ])('says of %j why there is nothing to see', async (where, code, says) => {
    await cloud.apply('Keystone', 'keystone');
    expect(await say('status', ...where)).toBe(code);
    expect(err).toContain(says);
    expect(await say('why', 'keystone', ...where)).toBe(code);
    expect(err).toContain(says);
  });

  it('says that the cluster does not know our kinds, and that there is nothing at all', async () => {
    expect(await say('status')).toBe(1);
    expect(err).toBe("there is no resource in namespace 'default'; kubectl apply one\n");
    await openTerminal({ kinds: [] });
    expect(await say('status')).toBe(3);
    expect(err).toContain('this cluster does not know our kinds; kubectl apply -k crds/ brings them');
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
    expect(out).toMatch(
      /^1 of 3 resources are Ready: one cause\n\n✕ MariaDB\/mariadb {2}failing, in state SecretsReady/,
    );
    expect(out).toMatch(/ {2}held by +Pod\/mariadb-0\n/);
    expect(out).toMatch(/ {2}holds up +Keystone\/keystone\n/);
    expect(out).toContain('what to do: The image cannot be fetched');
    expect(out).toContain('kubectl -n default describe pod/mariadb-0');
    expect(await say('why', '-o', 'json')).toBe(2);
    expect(JSON.parse(out)).toMatchObject({ items: [{ name: 'mariadb', blocks: ['Keystone/keystone'] }] });
    expect(await say('why', 'keystone')).toBe(1);
    expect(out).toMatch(/held by +MariaDB\/mariadb → Pod\/mariadb-0/);
    expect(out).toMatch(/\nMariaDB\/mariadb is not Ready.*\n\n.*\n {2}✕ DBCreated +as above\n/);
    cloud.world.faults.end('image-missing:mariadb-server');
    await cloud.clock.until(() => isReady(cloud.cr('Keystone', 'keystone')), 600_000);
    expect(await say('why')).toBe(0);
    expect(out).toBe('all 3 resources are Ready\n');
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
    expect(out).toMatch(/ {2}change +none, it is an outage: it was Ready with the same spec until \S+ \(/);
    expect(out).toMatch(/ {2}last end +\S+ \(\S+ ago\), exit code 1, \d+ restarts, container mariadb\n/);
    expect(out).toContain('kubectl -n default logs pod/mariadb-0 -c mariadb --previous');
    await say('history', '--since', '10m');
    expect(out).toMatch(
      / goes on \(1m0s\) +✕ MariaDB\/mariadb +Ready +Degraded +StatefulSet.*; held up Keystone\/keystone\n$/,
    );
    cloud.world.faults.end('pod-crash:mariadb-server');
    await cloud.clock.until(() => isReady(cloud.cr('Keystone', 'keystone')), 600_000);
    await cloud.clock.advance(1.25 * 3_600_000);
    await say('history', '--since', '12h', 'keystone');
    expect(out).toMatch(
      /Z \(\d+m\d+s\) +✕ Keystone\/keystone +Ready +Degraded +MariaDB\/mariadb was Degraded: StatefulSet/,
    );
    await say('history', '--since', '1h');
    expect(out).toBe('nothing has happened\n');
  });

  it('knows the change that broke it', async () => {
    await bringUp();
    await cloud.clock.advance(3_600_000);
    cloud.world.faults.begin('image-missing:keystone-api');
    await cloud.apply('Keystone', 'keystone', { image: 'quay.io/openstack.kolla/keystone:2026.1-debian-bookworm' });
    await cloud.clock.until(() => causeIn('Keystone')?.reason === 'ImagePullBackOff', 600_000);
    await say('why');
    expect(out).toMatch(/ {2}change +its spec was changed .*, by kubectl\n/);
  });

  it.each([
    ['MariaDB', 'its spec was changed', { spec: { galeraEnabled: true } }],
    ['Keystone', 'a rotation was asked for', { metadata: { annotations: { [Annotation.rotate]: 'db-password=1' } } }],
  ])('is no outage while %s starts anew, for %s', async (kind, change, patch) => {
    await bringUp();
    await cloud.clock.advance(3_600_000);
    const ref = { namespace: 'default', name: kind.toLowerCase() };
    await cloud.admin.mergePatch(kinds.find(({ declaration }) => declaration.kind === kind)!.type, ref, patch);
    const isUp = (): boolean => isReady(cloud.cr(kind, ref.name));
    expect(await cloud.clock.until(() => !isUp(), 600_000)).toBe(true);
    while (!isUp()) {
      await say('why', `${kind}/${ref.name}`);
      if (!isUp()) expect(out).toMatch(new RegExp(`  change +${change} `));
      await cloud.clock.advance(1000);
    }
  });

  it('why is the sentence of the status, the steps, who is held by whom, and what to do', async () => {
    await lead();
    cloud.world.faults.begin('job-fail:db-sync');
    for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await cloud.apply(kind, kind.toLowerCase());
    const waits = () =>
      (cloud.cr('Keystone', 'keystone')?.['status'] as { waitingFor?: string } | undefined)?.waitingFor ?? '';
    await cloud.clock.until(() => waits().includes('failed'), 600_000);
    expect(await say('why', 'keystone/keystone')).toBe(2);
    expect(out.split('\n')[0]).toMatch(
      /^✕ Keystone\/keystone {2}failing, in state DBCreated for \d+s {3}failed tries: 1, next in \d+s$/,
    );
    expect(out.split('\n')[1]).toBe(waits());
    expect(out).toMatch(/✓ DBCreated +Job\/keystone-db-create has succeeded/);
    expect(out).toMatch(/✕ DBSynced +as above/);
    expect(out).toMatch(/held by +Job\/keystone-db-sync/);
    expect(out).toContain('kubectl -n default logs job/keystone-db-sync');
    expect(await say('why', 'keystones', 'keystone')).toBe(2);
    await say('why', 'keystone/keystone', '-o', 'json');
    expect(JSON.parse(out)).toMatchObject({ sentence: waits(), failures: 1, blockedBy: 'Job/keystone-db-sync' });
  });

  it('trace tells what a resource is built on, and what of it is not there', async () => {
    await lead();
    await cloud.apply('Keystone', 'keystone');
    await cloud.apply('Memcached', 'memcached');
    await cloud.clock.advance(30_000);
    expect(await say('trace', 'keystone/keystone')).toBe(1);
    expect(out.split('\n')).toEqual([
      '◷ Keystone/keystone  SecretsReady  MariaDB/mariadb does not exist',
      '   ✕ MariaDB/mariadb  does not exist',
      '   ✓ Memcached/memcached  Ready',
      '',
    ]);
  });

  it('history tells every arrow with its cause', async () => {
    await bringUp();
    expect(await say('history', 'keystone/keystone')).toBe(0);
    expect(out).toMatch(/Keystone\/keystone +DBCreated +DBSynced +Job\/keystone-db-sync has succeeded/);
    expect(out).not.toContain('MariaDB/mariadb');
  });

  it('history without a name is that of all, the newest last, and --since leaves out what is older', async () => {
    await bringUp();
    await cloud.clock.advance(3_600_000);
    await cloud.apply('Memcached', 'another');
    await cloud.clock.until(() => isReady(cloud.cr('Memcached', 'another')), 60_000);
    expect(await say('history')).toBe(0);
    const times = out.split('\n').slice(1, -1);
    expect(times).toEqual([...times].sort((a, b) => a.slice(0, 20).localeCompare(b.slice(0, 20))));
    expect(times.at(-1)).toMatch(/Memcached\/another +Deployed +Ready +every step is done/);
    expect(out).toContain('MariaDB/mariadb');
    await say('history', '--since', '30m', '-A');
    expect(out).toMatch(/^AT +NAMESPACE +RESOURCE/);
    expect(out).toMatch(/default +Memcached\/another/);
    expect(out).not.toContain('MariaDB/mariadb');
    await say('history', 'mariadb', '--since', '30m');
    expect(out).toBe('nothing has happened\n');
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
    expect(out).toContain('0 of 3 resources are Ready');
    expect(out).toMatch(
      /^\d\d:\d\d:\d\d ◷ Keystone\/keystone {2}SecretsReady {2}MariaDB\/mariadb is not Ready: .*BackOff/m,
    );
    expect(out).toMatch(/^\d\d:\d\d:\d\d ✓ Keystone\/keystone {2}Ready$/m);
    expect(out.trimEnd().split('\n').at(-1)).toMatch(/ all 3 resources are Ready$/);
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
    expect(out).toMatch(/^\S+ {3}Keystone\/keystone {2}is gone$/m);
    expect(out).toMatch(/ {3}the one resource is Ready\n$/);
  });

  it('graph draws the machine with where it is', async () => {
    await bringUp();
    await say('graph', 'keystone/keystone', '-o', 'svg');
    expect(out).toContain('data-state="Ready"');
    await say('graph', 'keystone/keystone');
    expect(out).toContain('class Ready here');
    expect(await say('graph', 'keystone/keystone', '-o', 'png')).toBe(3);
    expect(err).toContain('svg, mermaid or json');
  });

  it('pause, resume and retry are annotations, and act', async () => {
    await bringUp();
    expect(await say('pause', 'memcached/memcached')).toBe(0);
    await cloud.clock.until(() => state('Memcached') === 'Paused', 60_000);
    expect(out).toBe('Memcached/memcached is paused: it changes nothing until it is resumed\n');
    expect(await say('retry', 'memcached')).toBe(3);
    expect(err).toContain(
      'Memcached/memcached is paused, and nothing of it is tried: kubectl openstack resume -n default',
    );
    await say('resume', 'memcached/memcached');
    await cloud.clock.until(() => state('Memcached') === 'Ready', 60_000);
    await say('retry', 'keystone/keystone');
    expect(out).toBe('Keystone/keystone is Ready: there is nothing to try again\n');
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
    expect(err).toContain('say what of Keystone/keystone: db-password, admin-password, fernet-keys');
  });

  it.each([
    [['wy', 'x/y'], "there is no command 'wy'"],
    [['trace'], 'say which resource'],
    [['why', 'cinder/x'], "there is no kind 'cinder'; there are mariadb, rabbitmq, memcached"],
    [['why', 'keystone/nobody'], "there is no Keystone 'nobody' here; there is keystone"],
    [['why', 'keystone/keystone', '-o', 'yaml'], "-o is text or json, not 'yaml'"],
    [['status', '--nonsense'], 'nonsense'],
    [['history', '--since', 'noon'], "--since wants a span such as 90s, 30m, 1h or 2d, not 'noon'"],
    [['why', '-w'], '-w goes with status, as text'],
    [['status', '--internal'], '--internal goes with clouds-yaml'],
    [['why', 'nobody'], "there is no 'nobody' here; there is keystone/keystone (another namespace? -n NAMESPACE)"],
  ])('says what is wrong with %j', async (args, said) => {
    await cloud.apply('Keystone', 'keystone');
    expect(await say(...args)).toBe(3);
    expect(err).toContain(said);
    expect(out).toBe('');
  });

  it('takes a name alone where one resource has it, and asks where several have', async () => {
    await cloud.apply('Keystone', 'logins');
    await say('why', 'logins');
    expect(out).toContain('Keystone/logins');
    await cloud.apply('Memcached', 'logins');
    expect(await say('why', 'logins')).toBe(3);
    expect(err).toContain("say which 'logins': memcached/logins, keystone/logins");
  });

  it('says what right is missing, and that a server is away', async () => {
    const failing = (trouble: Error): Cli => ({
      ...cli,
      connect: () =>
        Promise.resolve({ client: { ...cloud.admin, list: () => Promise.reject(trouble) }, namespace: 'x' }),
    });
    expect(await run(['status'], failing(new ApiError('Forbidden', 'keystones is forbidden')))).toBe(3);
    expect(err).toContain('it needs the right to get, list');
    expect(await run(['status'], failing(new ApiError('Network', 'connect ECONNREFUSED')))).toBe(3);
    expect(err).toContain('ECONNREFUSED');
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

  it('tells how it is used', async () => {
    expect(await say('--help')).toBe(0);
    expect(out).toBe(usage);
    expect(await say()).toBe(0);
  });
});

function state(kind: string): string | undefined {
  return (cloud.cr(kind, kind.toLowerCase())?.['status'] as { state?: string } | undefined)?.state;
}
