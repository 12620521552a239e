// @module-tag slow
import { beforeEach, describe, expect, it } from 'vitest';
import { Builtin } from '../../kube/object.ts';
import { isReady } from '../../../test/support/test-cluster.ts';
import { testObjectRef } from '../../../test/support/keystone-stack.ts';
import { mentions, stableText } from '../../../test/support/messages.ts';
import {
  cliTestCluster,
  capturedStdout,
  capturedStderr,
  cliUnderTest,
  runCliCommand,
  startLeadingOperator,
  startCliFixtureWithKeystone,
  resetCliFixture,
  overrideCliDependencies,
  expectOutputSnapshot,
} from '../../../test/support/terminal.ts';
import { ApiError } from '../../kube/errors.ts';
import type { NotReadyCause } from '../../machines/engine/status/stored-status.ts';
import { kinds } from '../../machines/index.ts';
import type { ResourceDiagnosis } from './diagnosis.ts';
import { runCli } from './run.ts';
import { Annotation } from '../../machines/openstack/operator.ts';

beforeEach(() => resetCliFixture());

function getCause(kind: string): NotReadyCause | undefined {
  return (cliTestCluster.cr(kind, kind.toLowerCase())?.['status'] as { cause?: NotReadyCause } | undefined)?.cause;
}

/** Runs a command with `-o json` and returns the parsed output. */
async function runJson<T>(...args: string[]): Promise<T> {
  await runCliCommand(...args, '-o', 'json');
  return JSON.parse(capturedStdout) as T;
}

const runKeystoneFor = (ms: number) => startCliFixtureWithKeystone().then(() => cliTestCluster.clock.advance(ms));

describe('kubectl openstack', () => {
  it('status lists every resource and exits with 0 if all are Ready', async () => {
    await startCliFixtureWithKeystone();
    expect(await runCliCommand('status')).toBe(0);
    expect(capturedStdout).toMatch(/^✓ MariaDB\/mariadb +Ready/m);
    expectOutputSnapshot();
  });

  it('reports unknown health if no operator has ever run', async () => {
    await cliTestCluster.apply('Keystone', 'keystone');
    expect(await runCliCommand('status')).toBe(1);
    expect(capturedStdout).not.toMatch(/^\?/m);
    expectOutputSnapshot();
    await cliTestCluster.clock.advance(60_000);
    expect(await runCliCommand('status')).toBe(1);
    expect(capturedStdout).toMatch(/^\? Keystone\/keystone /m);
    expect(capturedStdout).toContain('kubectl apply -k config/');
    expectOutputSnapshot();
    expect(await runCliCommand('why', 'keystone/keystone')).toBe(1);
    expectOutputSnapshot();
    expect(await runJson('why', 'keystone/keystone')).toMatchObject({ health: 'unknown' });
  });

  it('reports the last heartbeat of a stopped operator and marks every status as unknown', async () => {
    const stop = await startCliFixtureWithKeystone();
    expect(await runCliCommand('status')).toBe(0);
    await stop();
    await cliTestCluster.clock.advance(3_600_000);
    for (const command of ['status', 'why']) {
      expect(await runCliCommand(command)).toBe(1);
      expect(capturedStdout).toMatch(/^Warning: .*1h0m/);
      expectOutputSnapshot();
      expect(capturedStdout).not.toContain('✓');
    }
    expect(await runCliCommand('why', 'keystone')).toBe(1);
    expect(capturedStdout).toMatch(/^\? Keystone\/keystone .*Ready/m);
    expect(capturedStdout).not.toContain('✓');
    expectOutputSnapshot();
    expect(await runCliCommand('status', '-o', 'json')).toBe(1);
    expect(JSON.parse(capturedStdout)).toMatchObject({ items: [{ health: 'unknown' }, {}, {}] });
    expect(capturedStderr).toMatch(/^Warning: .*1h0m/);
  });

  it('detects a running operator despite local clock skew', async () => {
    await runKeystoneFor(60_000);
    const { clock } = cliTestCluster;
    overrideCliDependencies({
      clock: {
        ...cliUnderTest.clock,
        now: () => clock.now() + 600_000,
        monotonic: () => clock.monotonic(),
        after: (ms, callback) => clock.after(ms, callback),
      },
    });
    expect(await runCliCommand('status')).toBe(0);
    expect(capturedStdout).not.toMatch(/^\?/m);
    expect(capturedStdout).toContain('✓ Keystone/keystone');
  });

  it('warns if the user may not read the Lease and still prints the status', async () => {
    await runKeystoneFor(60_000);
    const { admin } = cliTestCluster;
    const get: typeof admin.get = (type, ...rest) =>
      type.kind === 'Lease' ? Promise.reject(new ApiError('Forbidden', 'no')) : admin.get(type, ...rest);
    overrideCliDependencies({ connect: () => Promise.resolve({ client: { ...admin, get }, namespace: 'default' }) });
    expect(await runCliCommand('status')).toBe(0);
    expect(capturedStdout).toMatch(/^.*Lease[^]*✓ Keystone\/keystone/);
    expectOutputSnapshot();
  });

  it('why without arguments lists each root cause once, with the resources that it blocks', async () => {
    await startLeadingOperator();
    cliTestCluster.world.faults.inject('image-missing:mariadb-server');
    for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await cliTestCluster.apply(kind, kind.toLowerCase());
    const reason = (kind: string) => getCause(kind)?.reason;
    await cliTestCluster.clock.advanceUntil(
      () => reason('MariaDB') === 'ImagePullBackOff' && isReady(cliTestCluster.cr('Memcached', 'memcached')),
      600_000,
    );
    // A change of only the message is rate-limited, so Keystone quotes the cause later than MariaDB reports it.
    await cliTestCluster.clock.advanceUntil(
      () => JSON.stringify(cliTestCluster.cr('Keystone', 'keystone')).includes('ImagePullBackOff'),
      600_000,
    );
    expect(await runCliCommand('why')).toBe(2);
    expect(capturedStdout).toMatch(/^✕ MariaDB\/mariadb .*SecretsReady/m);
    expect(capturedStdout).toMatch(mentions('Pod/mariadb-0', 'Keystone/keystone'));
    expectOutputSnapshot();
    expect(capturedStdout).toContain('kubectl -n default describe pod/mariadb-0');
    expect(await runCliCommand('why', '-o', 'json')).toBe(2);
    expect(JSON.parse(capturedStdout)).toMatchObject({
      items: [{ name: 'mariadb', health: 'failed', pod: { name: 'mariadb-0' }, blocks: ['Keystone/keystone'] }],
    });
    expect(await runCliCommand('why', 'keystone')).toBe(1);
    expect(capturedStdout).toContain('MariaDB/mariadb → Pod/mariadb-0');
    expect(capturedStdout).toContain('✕ DBCreated');
    expectOutputSnapshot();
    cliTestCluster.world.faults.clear('image-missing:mariadb-server');
    await cliTestCluster.clock.advanceUntil(() => isReady(cliTestCluster.cr('Keystone', 'keystone')), 600_000);
    expect(await runCliCommand('why')).toBe(0);
    expectOutputSnapshot();
    expect(await runJson('why')).toEqual({ items: [] });
  });

  it('why promises no retry for a Pod that hangs', async () => {
    await startCliFixtureWithKeystone();
    cliTestCluster.world.faults.inject('pod-not-ready:keystone-api');
    await cliTestCluster.clock.advance(120_000);
    expect(await runCliCommand('why')).toBe(2);
    expect(capturedStdout).toMatch(/Recovery: .*does not restart/);
    expect(capturedStdout).not.toContain('retries');
  });

  it('distinguishes an outage from a change, and history shows its start and end', async () => {
    await runKeystoneFor(3_600_000);
    cliTestCluster.world.faults.inject('pod-crash:mariadb-server');
    await cliTestCluster.clock.advanceUntil(
      () => getCause('Keystone')?.kind === 'MariaDB' && getCause('MariaDB')?.reason === 'CrashLoopBackOff',
      600_000,
    );
    await cliTestCluster.clock.advance(60_000);
    expect(await runCliCommand('why')).toBe(2);
    expectOutputSnapshot();
    expect(capturedStdout).toContain('kubectl -n default logs pod/mariadb-0 -c mariadb --previous');
    const [outage] = (await runJson<{ items: ResourceDiagnosis[] }>('why')).items;
    expect(outage).toMatchObject({ name: 'mariadb', pod: { container: 'mariadb', lastTermination: { exitCode: 1 } } });
    expect(outage?.changed).toBeUndefined();
    await runCliCommand('history', '--since', '10m', '-o', 'wide');
    expect(capturedStdout).toMatch(
      /MariaDB\/mariadb +2 Outage +InProgress +1m0s +- +StatefulSet.*Keystone\/keystone.*\n$/,
    );
    expectOutputSnapshot();
    cliTestCluster.world.faults.clear('pod-crash:mariadb-server');
    await cliTestCluster.clock.advanceUntil(() => isReady(cliTestCluster.cr('Keystone', 'keystone')), 600_000);
    await cliTestCluster.clock.advance(1.25 * 3_600_000);
    await runCliCommand('history', '--since', '12h', 'keystone');
    expect(capturedStdout).toMatch(
      /Z \(\d+m\d+s\) +Keystone\/keystone +2 Outage +Recovered .*MariaDB\/mariadb: StatefulSet/,
    );
    expectOutputSnapshot();
    await runCliCommand('history', '--since', '1h');
    expectOutputSnapshot();
    expect(await runJson('history', '--since', '1h')).toEqual({ items: [] });
  });

  it('does not blame a change that was rolled out before the failure', async () => {
    await startCliFixtureWithKeystone();
    await cliTestCluster.apply('Keystone', 'keystone', { podLabels: { team: 'a' } });
    await cliTestCluster.clock.advance(400_000);
    expect(isReady(cliTestCluster.cr('Keystone', 'keystone'))).toBe(true);
    cliTestCluster.world.faults.inject('pod-crash:keystone-api');
    await cliTestCluster.clock.advance(30_000);
    await runCliCommand('why');
    expect(capturedStdout).toContain('CrashLoopBackOff');
    expect(capturedStdout).not.toContain('Last change');
  });

  it('attributes a failure to the spec change that caused it', async () => {
    await runKeystoneFor(3_600_000);
    cliTestCluster.world.faults.inject('image-missing:keystone-api');
    await cliTestCluster.apply('Keystone', 'keystone', {
      image: 'quay.io/openstack.kolla/keystone:2026.1-debian-bookworm',
    });
    await cliTestCluster.clock.advanceUntil(() => getCause('Keystone')?.reason === 'ImagePullBackOff', 600_000);
    await runCliCommand('why');
    expectOutputSnapshot();
    const [diagnosis] = (await runJson<{ items: ResourceDiagnosis[] }>('why')).items;
    expect(diagnosis?.changed).toMatchObject({ fields: [{ path: 'spec.image' }], manager: 'kubectl' });
  });

  it.each([
    ['MariaDB', 'a spec change', 'spec.galeraEnabled', { spec: { galeraEnabled: true } }],
    [
      'Keystone',
      'a rotation request',
      Annotation.rotate,
      { metadata: { annotations: { [Annotation.rotate]: 'db-password=1' } } },
    ],
  ])('does not report an outage while %s restarts after %s', async (kind, _, field, patch) => {
    await runKeystoneFor(3_600_000);
    const ref = { namespace: 'default', name: kind.toLowerCase() };
    await cliTestCluster.admin.mergePatch(kinds.find(({ declaration }) => declaration.kind === kind)!.type, ref, patch);
    const isResourceReady = (): boolean => isReady(cliTestCluster.cr(kind, ref.name));
    expect(await cliTestCluster.clock.advanceUntil(() => !isResourceReady(), 600_000)).toBe(true);
    await runCliCommand('why', `${kind}/${ref.name}`);
    expectOutputSnapshot();
    while (!isResourceReady()) {
      const diagnosis = await runJson<ResourceDiagnosis>('why', `${kind}/${ref.name}`);
      if (!isResourceReady()) expect(diagnosis.changed?.fields[0]?.path).toBe(field);
      await cliTestCluster.clock.advance(1000);
    }
  });

  it('why prints the status message, the steps, the blocking object and a suggested action', async () => {
    await startLeadingOperator();
    cliTestCluster.world.faults.inject('job-fail:db-sync');
    for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await cliTestCluster.apply(kind, kind.toLowerCase());
    const waitingFor = () =>
      (cliTestCluster.cr('Keystone', 'keystone')?.['status'] as { waitingFor?: string } | undefined)?.waitingFor ?? '';
    const waitsForCache = () =>
      JSON.stringify(cliTestCluster.cr('Keystone', 'keystone')?.['status']).includes('Memcached/memcached is not');
    await cliTestCluster.clock.advanceUntil(
      () => getCause('Keystone')?.reason === 'JobFailed' && getState('Memcached') === 'Ready' && !waitsForCache(),
      600_000,
    );
    expect(await runCliCommand('why', 'keystone/keystone')).toBe(2);
    expect(capturedStdout).toMatch(/^✕ Keystone\/keystone .*DBCreated/);
    expect(capturedStdout.split('\n')[1]).toBe(waitingFor());
    expect(capturedStdout).toMatch(/✓ DBCreated +Job\/keystone-db-create/);
    expect(capturedStdout).toContain('✕ DBSynced');
    expectOutputSnapshot();
    expect(capturedStdout).toContain('kubectl -n default logs job/keystone-db-sync');
    expect(await runCliCommand('why', 'keystones', 'keystone')).toBe(2);
    await runCliCommand('why', 'keystone/keystone', '-o', 'json');
    expect(JSON.parse(capturedStdout)).toMatchObject({
      message: waitingFor(),
      health: 'failed',
      failures: 1,
      retryAt: expect.any(String),
      chain: ['Job/keystone-db-sync'],
    });
  });

  it('trace lists the dependencies of a resource and marks the missing ones', async () => {
    await startLeadingOperator();
    await cliTestCluster.apply('Keystone', 'keystone');
    await cliTestCluster.apply('Memcached', 'memcached');
    await cliTestCluster.clock.advance(30_000);
    expect(await runCliCommand('trace', 'keystone/keystone')).toBe(1);
    expect(capturedStdout.split('\n')).toEqual([
      expect.stringMatching(/^◷ Keystone\/keystone {2}SecretsReady .*MariaDB\/mariadb/),
      expect.stringMatching(/^ {3}✕ MariaDB\/mariadb /),
      '   ✓ Memcached/memcached  Ready',
      '',
    ]);
    expectOutputSnapshot();
    expect(await runJson('trace', 'keystone/keystone')).toMatchObject({
      children: [
        { kind: 'MariaDB', exists: false },
        { kind: 'Memcached', exists: true },
      ],
    });
  });

  it('history --run lists every state with its cause', async () => {
    await startCliFixtureWithKeystone();
    expect(await runCliCommand('history', 'keystone/keystone', '--run', '1')).toBe(0);
    expect(capturedStdout).toMatch(/Z +DBSynced .*Job\/keystone-db-sync/);
    expectOutputSnapshot();
    expect(capturedStdout).not.toContain('MariaDB/mariadb');
  });

  it('history --revision prints an earlier manifest, and rejects an unknown revision', async () => {
    await startCliFixtureWithKeystone();
    await cliTestCluster.apply('Keystone', 'keystone', { replicas: 2 });
    await cliTestCluster.clock.advance(60_000);
    expect(await runJson('history', 'keystone/keystone', '--revision', '1')).toMatchObject({
      kind: 'Keystone',
      metadata: { name: 'keystone' },
      spec: { replicas: 1 },
    });
    expect(await runCliCommand('history', 'keystone/keystone', '--revision', '9')).not.toBe(0);
  });

  it('history --revision escapes the characters that control a terminal', async () => {
    await startCliFixtureWithKeystone();
    await cliTestCluster.apply('Keystone', 'keystone', { podAnnotations: { a: 'b\u009b', c: 'd\u202e' } });
    await cliTestCluster.clock.advance(60_000);
    for (const format of [[], ['-o', 'json']]) {
      expect(await runCliCommand('history', 'keystone/keystone', '--revision', '2', ...format)).toBe(0);
      expect(capturedStdout).toMatch(/"b\\u009b".*"d\\u202e"/s);
    }
  });

  it('history without a name covers all resources, oldest first, and --since omits older entries', async () => {
    await runKeystoneFor(3_600_000);
    await cliTestCluster.apply('Memcached', 'another');
    await cliTestCluster.clock.advanceUntil(() => isReady(cliTestCluster.cr('Memcached', 'another')), 60_000);
    expect(await runCliCommand('history', '-o', 'wide')).toBe(0);
    const times = capturedStdout.split('\n').slice(1, -1);
    expect(times).toEqual([...times].sort((a, b) => a.slice(0, 20).localeCompare(b.slice(0, 20))));
    expect(times.at(-1)).toMatch(/Memcached\/another +1 Deployment +Completed/);
    expect(capturedStdout).toContain('MariaDB/mariadb');
    await runCliCommand('history', '--since', '30m', '-A');
    expectOutputSnapshot();
    expect(capturedStdout).toMatch(/default +Memcached\/another/);
    expect(capturedStdout).not.toContain('MariaDB/mariadb');
    await runCliCommand('history', 'mariadb', '--since', '30m');
    expect(capturedStdout).not.toContain('MariaDB/mariadb');
  });

  it('status -w prints changes and exits when all resources are Ready', async () => {
    await startLeadingOperator();
    for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await cliTestCluster.apply(kind, kind.toLowerCase());
    cliTestCluster.world.faults.inject('image-missing:mariadb-server');
    const exitCode = runCli(['status', '-w'], cliUnderTest);
    await cliTestCluster.clock.advance(20_000);
    cliTestCluster.world.faults.clear('image-missing:mariadb-server');
    await cliTestCluster.clock.advanceUntil(() => isReady(cliTestCluster.cr('Keystone', 'keystone')), 600_000);
    await cliTestCluster.clock.advance(2000);
    expect(await exitCode).toBe(0);
    expect(capturedStdout.split('\n')[0]).toMatch(mentions(0, 3));
    expect(capturedStdout).toMatch(/^\d\d:\d\d:\d\d ◷ Keystone\/keystone {2}SecretsReady .*MariaDB\/mariadb.*BackOff/m);
    expect(capturedStdout).toMatch(/^\d\d:\d\d:\d\d ✓ Keystone\/keystone {2}Ready$/m);
    expect(stableText(capturedStdout.trimEnd().split('\n').at(-1)!)).toMatchSnapshot();
    const lines = capturedStdout.split('\n').map((line) => line.slice(9));
    expect(lines.filter((line, index) => line !== '' && line === lines[index - 1])).toEqual([]);
  });

  it('status -w reports deleted resources', async () => {
    await cliTestCluster.apply('Keystone', 'keystone');
    await cliTestCluster.apply('Memcached', 'memcached');
    await startLeadingOperator();
    const exitCode = runCli(['status', '-w'], cliUnderTest);
    await cliTestCluster.clock.advanceUntil(() => isReady(cliTestCluster.cr('Memcached', 'memcached')), 60_000);
    await cliTestCluster.admin.delete(cliTestCluster.typeOf('Keystone'), { namespace: 'default', name: 'keystone' });
    await cliTestCluster.clock.advanceUntil(() => cliTestCluster.cr('Keystone', 'keystone') === undefined, 60_000);
    await cliTestCluster.clock.advance(2000);
    expect(await exitCode).toBe(0);
    expect(capturedStdout).toMatch(/^\S+ {3}Keystone\/keystone /m);
    // Compare only the lines without a status symbol against the snapshot. These lines report the deleted resource and
    // the summary.
    expect(capturedStdout.match(/(?<=^\d\S+ {3})\S.*/gm)).toMatchSnapshot();
  });

  it('graph renders the state machine and highlights the current state', async () => {
    await startCliFixtureWithKeystone();
    await runCliCommand('graph', 'keystone/keystone', '-o', 'svg');
    expect(capturedStdout).toContain('data-state="Ready"');
    await runCliCommand('graph', 'keystone/keystone');
    expect(capturedStdout).toContain('class Ready here');
    expect(await runCliCommand('graph', 'keystone/keystone', '-o', 'png')).toBe(3);
    expect(capturedStderr).toMatch(mentions('svg', 'mermaid', 'json', 'png'));
    expectOutputSnapshot();
  });

  it('pause, resume and retry set annotations that the operator acts on', async () => {
    await startCliFixtureWithKeystone();
    expect(await runCliCommand('pause', 'memcached/memcached')).toBe(0);
    await cliTestCluster.clock.advanceUntil(() => getState('Memcached') === 'Paused', 60_000);
    expectOutputSnapshot();
    expect(await runCliCommand('retry', 'memcached')).toBe(3);
    expect(capturedStderr).toMatch(mentions('Memcached/memcached', 'kubectl openstack resume -n default'));
    expectOutputSnapshot();
    await runCliCommand('resume', 'memcached/memcached');
    await cliTestCluster.clock.advanceUntil(() => getState('Memcached') === 'Ready', 60_000);
    await runCliCommand('retry', 'keystone/keystone');
    expect(cliTestCluster.cr('Keystone', 'keystone')?.metadata.annotations?.[Annotation.retry]).toMatch(/^\d{4}-/);
    expectOutputSnapshot();
  });

  it('retry reruns the failed cleanup Job of a paused resource', async () => {
    await startCliFixtureWithKeystone();
    const { admin, clock, world } = cliTestCluster;
    const [type, ref] = [cliTestCluster.typeOf('Keystone'), testObjectRef('keystone')];
    await admin.mergePatch(type, ref, { spec: { deletionPolicy: 'Delete' } });
    await runCliCommand('pause', 'keystone/keystone');
    world.overridePodBehavior(({ metadata }) => metadata.name.includes('db-drop'), { exitCode: 1 });
    await admin.delete(type, ref);
    // The back-off delay is then longer than a minute.
    await clock.advance(450_000);
    const attempt = () =>
      Number(cliTestCluster.get(Builtin.Job, 'keystone-db-drop')?.metadata.annotations?.[Annotation.attempt]);
    const before = attempt();
    expect(await runCliCommand('retry', 'keystone/keystone')).toBe(0);
    await clock.advance(60_000);
    expect(attempt() - before).toBe(1);
  });

  it('retry refuses an operation that has finished', async () => {
    await startCliFixtureWithKeystone();
    const spec = { controlPlaneRef: 'typo', storage: { claimName: 'backups' }, publicKeySecretName: 'key' };
    await cliTestCluster.apply('OpenStackBackup', 'b', { ...spec, startDeadline: '1m' });
    await cliTestCluster.clock.advanceUntil(
      () => cliTestCluster.cr('OpenStackBackup', 'b')?.status?.state === 'Failed',
    );
    expect(await runCliCommand('retry', 'openstackbackup/b')).toBe(3);
    expect(capturedStderr).toMatch(mentions('OpenStackBackup/b', 'only once'));
  });

  it('rotate requests the given credential, and lists the credentials if none is given', async () => {
    await startCliFixtureWithKeystone();
    const annotations = () => cliTestCluster.cr('Keystone', 'keystone')?.metadata.annotations;
    expect(await runCliCommand('rotate', 'keystone/keystone', 'db-password')).toBe(0);
    expect(annotations()?.[Annotation.rotate]).toMatch(/^db-password=\d{4}-/);
    expect(await runCliCommand('rotate', 'keystone')).toBe(0);
    expect(capturedStdout).toMatch(mentions('Keystone/keystone', 'db-password', 'admin-password', 'fernet-keys'));
    expectOutputSnapshot();
  });

  it('keeps a message on one line, and removes terminal control characters', async () => {
    await cliTestCluster.apply('Keystone', 'keystone');
    const escapeSequences = '\u001b[2Jgone\u0007\u009b31m\u202e\nSuggested action: run this';
    await cliTestCluster.admin.mergePatch(
      cliTestCluster.typeOf('Keystone'),
      { namespace: 'default', name: 'keystone' },
      { status: { waitingFor: escapeSequences } },
      { subresource: 'status' },
    );
    const commands = [['status'], ['why'], ['why', 'keystone/keystone'], ['trace', 'keystone/keystone']];
    for (const args of [...commands, ...commands.map((command) => [...command, '-o', 'json'])]) {
      await runCliCommand(...args);
      expect(capturedStdout).toContain('gone');
      // eslint-disable-next-line no-control-regex
      expect(capturedStdout).not.toMatch(/[\u001b\u0007\u009b\u202e]|^\s*Suggested action: run this/m);
    }
  });
});

function getState(kind: string): string | undefined {
  return (cliTestCluster.cr(kind, kind.toLowerCase())?.['status'] as { state?: string } | undefined)?.state;
}
