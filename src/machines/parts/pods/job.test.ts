import { describe, expect, it } from 'vitest';
import { mentioning, numbersIn } from '../../../../test/support/messages.ts';
import { live, now, otherDigest, pod } from '../../../../test/support/scope.ts';
import {
  type Spec,
  given,
  look,
  key,
  jobFor,
  at,
  ended,
  running,
  waits,
  done,
  uidLabel,
  ownPod,
} from '../../../../test/support/some-job.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { Annotation } from '../../engine/annotations.ts';
import type { Finding } from '../../engine/child.ts';
import { keyText } from '../../engine/ledger.ts';
import { job } from './job.ts';

describe('a Job that was never run', () => {
  it('is created with a fixed name, its key, and nothing that retries by itself', () => {
    const { due, ...found } = look();
    expect(found).toMatchObject({ is: 'absent', settled: false, reason: 'NotRun', key: keyText(key('new')) });
    if (due?.verb !== 'create') throw new Error('not created');
    expect(due.object.metadata).toMatchObject({
      name: 'a-sync',
      annotations: { [Annotation.key]: keyText(key('new')), [Annotation.attempt]: '1' },
    });
    expect(due.object['spec']).toMatchObject({
      backoffLimit: 0,
      podReplacementPolicy: 'Failed',
      activeDeadlineSeconds: 3600,
      template: { spec: { restartPolicy: 'Never', automountServiceAccountToken: false } },
    });
    expect(due.object['spec']).not.toHaveProperty('ttlSecondsAfterFinished');
  });

  it('is not created while Pods of an old one are there', () => {
    expect(look({ objects: [running] })).toMatchObject({ is: 'progressing', reason: 'PodsTerminating' });
    expect(look({ objects: [running] }).due).toBeUndefined();
  });

  it('says why its key cannot be said, and is not created', () => {
    const blocked = { reason: 'DependencyNotReady', message: 'no data yet', by: { kind: 'MariaDB', name: 'm' } };
    const child = job<Spec>({ id: 'sync', key: () => ({ blocked }), program: () => ({}) as never });
    expect(child.look(given())).toEqual({ ...blocked, is: 'blocked', settled: false });
  });
});

describe('a Job that runs', () => {
  it('is waited for', () => {
    const found = look({ objects: [jobFor('new'), running] });
    expect(found).toMatchObject({ is: 'progressing', settled: false, reason: 'JobRunning' });
    expect(found.due).toBeUndefined();
  });

  it('tells what keeps its Pod from starting', () => {
    const found = look({ objects: [jobFor('new'), waits] });
    expect(found).toMatchObject({
      is: 'progressing',
      reason: 'ImagePullBackOff',
      by: { kind: 'Pod', name: 'a-sync-x' },
    });
    expect(found.message).toEqual(mentioning('Job/a-sync', 'Pod/a-sync-x', 'ImagePullBackOff', 'new', 'no such image'));
  });

  it('has its labels brought back, and never its spec sent again', () => {
    const { metadata, ...rest } = jobFor('new');
    const stripped = { ...rest, metadata: { ...metadata, labels: {} } };
    const { due } = look({ objects: [stripped, running] });
    // An apply without the spec would ask for its removal.
    expect(due).toMatchObject({ verb: 'patch', patch: { metadata: { uid: 'uid-of-job', labels: metadata.labels } } });
    expect(due?.verb === 'patch' && Object.keys(due.patch)).toEqual(['metadata']);
  });
});

describe('a Job whose Pod has containers of others', () => {
  const beside = { name: 'proxy', state: { running: {} } };
  const withProgram = (state: object) => {
    const found = pod('sync', { phase: 'Running', containerStatuses: [beside, { name: 'sync', state }] });
    const labels = { ...found.metadata.labels, [uidLabel]: 'uid-of-job' };
    return { ...found, metadata: { ...found.metadata, labels } };
  };

  it('keeps those of meshes away', () => {
    const { due } = look();
    expect(due?.verb === 'create' ? due.object['spec'] : {}).toMatchObject({
      template: {
        metadata: {
          labels: { 'sidecar.istio.io/inject': 'false', 'kuma.io/sidecar-injection': 'disabled' },
          annotations: { 'linkerd.io/inject': 'disabled' },
        },
      },
    });
  });

  it('has succeeded when its own program has, though they never end', () => {
    const pods = [withProgram({ terminated: { exitCode: 0, message: 'word' } })];
    expect(look({ objects: [jobFor('new'), ...pods] })).toMatchObject({ is: 'ready', settled: true });
  });

  it('has failed when its own program has, and is tried again', () => {
    const pods = [withProgram({ terminated: { exitCode: 3, message: 'boom', finishedAt: at(now - 60_000) } })];
    const found = look({ objects: [jobFor('new'), ...pods] });
    expect(found).toMatchObject({ is: 'failed', reason: 'JobFailed', due: { verb: 'delete' } });
    expect(found.message).toContain('boom');
    expect(numbersIn(found.message)).toContain(3);
  });

  it('has not begun while only they have, and gives way to another wish at once', () => {
    const pods = [withProgram({ waiting: { reason: 'ImagePullBackOff' } })];
    expect(look({ objects: [jobFor('old'), ...pods] })).toMatchObject({
      reason: 'KeyChanged',
      due: { verb: 'delete' },
    });
  });
});

describe('a Job that succeeded', () => {
  it('teaches its key and what it said, and is settled', () => {
    const said = pod('sync', {
      containerStatuses: [{ name: 'sync', state: { terminated: { exitCode: 0, message: 'word\n' } } }],
    });
    expect(look({ objects: [jobFor('new', ended('Complete')), said] })).toMatchObject({
      is: 'ready',
      settled: true,
      learned: { jobs: { sync: key('new') }, release: '2025.1', jobOutputs: { sync: 'word' } },
    });
  });

  it.each<[string, Finding['is'], KubeObject[], object?]>([
    ['of its own has ended well', 'ready', [ownPod('Succeeded')]],
    ['of its own has ended well, and said nothing yet', 'progressing', [ownPod('Succeeded', {}, '')]],
    ['of an older Job has ended well', 'progressing', [ownPod('Succeeded', { [uidLabel]: 'older' })]],
    ['has ended well beside another', 'progressing', [ownPod('Succeeded'), running]],
    ['has failed', 'progressing', [ownPod('Failed')]],
    ['has ended well too late', 'failed', [ownPod('Succeeded')], ended('Failed')],
  ])('is known by its Pod, before the Job controller says so: one that %s', (_, is, pods, status = {}) => {
    expect(look({ objects: [jobFor('new', status), ...pods] }).is).toBe(is);
  });

  it('and did not say what it had to counts as failed, and is tried again', () => {
    const found = look({ objects: [jobFor('new', ended('Complete')), ownPod('Succeeded', {}, 'NO WORD')] });
    expect(found).toMatchObject({ is: 'failed', settled: false, reason: 'JobFailed', message: mentioning('a word') });
    expect(found.due?.verb ?? found.wakeAt).toBeDefined();
  });

  it('is asked what it said for two minutes while the end of its Pod is not seen: a watch may be silent', () => {
    const objects = [jobFor('new', ended('Complete')), running];
    expect(look({ objects })).toMatchObject({ is: 'progressing', reason: 'PodNotSeen', wakeAt: now + 120_000 });
    expect(look({ objects, now: now + 120_000 })).toMatchObject({ is: 'failed', settled: false });
  });

  it.each([
    { what: 'deleted', objects: [] },
    { what: 'there still', objects: [jobFor('new', ended('Complete'))] },
  ])('is not run again once it is recorded, when it is $what', ({ objects }) => {
    const found = look({ record: done, objects });
    expect(found).toMatchObject({ is: 'ready', settled: true });
    expect(found.due).toBeUndefined();
  });

  it.each([
    { what: 'has not begun', status: {}, pods: [], due: 'delete' },
    { what: 'cannot begin', status: {}, pods: [waits], due: 'delete' },
    { what: 'runs', status: {}, pods: [running], due: undefined },
    { what: 'has succeeded', status: ended('Complete'), pods: [ownPod('Succeeded')], due: 'delete' },
    { what: 'has failed', status: ended('Failed'), pods: [ownPod('Failed')], due: 'delete' },
  ])('is true no more when one for what was wanted in between $what', ({ status, pods, due }) => {
    const objects = [jobFor('between', status), ...pods];
    const first = look({ record: done, objects });
    // On record before anything is done about it.
    const jobs = { sync: { ...key('new'), overtaken: 'yes' } };
    expect(first).toMatchObject({ is: 'lost', settled: false, reason: 'Superseded', learned: { jobs } });
    expect(first.due).toBeUndefined();
    const second = look({ record: { jobs }, objects });
    expect(second.settled).toBe(false);
    expect(second.due?.verb).toBe(due);
    const third = look({ record: { jobs } });
    expect(third).toMatchObject({ is: 'lost', reason: 'NotRun' });
    expect(third.due?.verb).toBe('create');
    const again = look({ record: { jobs }, objects: [jobFor('new', ended('Complete')), ownPod('Succeeded')] });
    expect(again).toMatchObject({ is: 'ready', settled: true, learned: { jobs: { sync: key('new') } } });
  });

  it('is noted as overtaken before another is made', () => {
    const { due } = look({ record: { jobs: { sync: key('old') } } });
    expect(due).toMatchObject({ verb: 'create', noted: { jobs: { sync: { ...key('old'), overtaken: 'yes' } } } });
    expect(look().due).not.toHaveProperty('noted');
  });

  it('is true though one has ended on a database that was replaced since', () => {
    const moved = job<Spec>({
      id: 'sync',
      key: (scope) => ({ image: 'new', database: scope.cr.spec.image }),
      program: () => ({ name: 'sync', image: 'new', user: 42425, command: ['sync'], mounts: [] }),
    });
    const { due } = moved.look(given({ spec: { image: 'before' } }));
    if (due?.verb !== 'create') throw new Error('the Job is not made');
    const objects = [live(Builtin.Job, 'a-sync', { ...due.object, status: ended('Complete') })];
    const record = { jobs: { sync: { image: 'new', database: 'now' } } };
    expect(moved.look(given({ spec: { image: 'now' }, record, objects }))).toMatchObject({
      is: 'ready',
      settled: true,
    });
  });

  it('is not run again when the digest key is another, and records digests of that one', () => {
    const found = look({ record: done, digest: otherDigest });
    expect(found).toMatchObject({ is: 'ready', learned: { jobs: { sync: key('new', otherDigest) } } });
  });

  it('runs again for another password also where the digest key was lost after it ran', () => {
    const ran = jobFor('new', ended('Complete'));
    const record = { jobs: { sync: { image: 'new', password: otherDigest('the one before') } } };
    const found = look({ record, objects: [ran], digest: otherDigest });
    expect(found).toMatchObject({ is: 'lost', reason: 'KeyChanged', message: mentioning('Job/a-sync', 'password') });
    expect(look({ record: done, objects: [ran], digest: otherDigest }).is).toBe('ready');
  });
});

describe('a Job whose key changed', () => {
  const before = { jobs: { sync: key('old') } };

  // detects-mutation: job-not-rerun
  it('is lost, and run again when nothing of it is there', () => {
    const found = look({ record: before });
    expect(found).toMatchObject({ is: 'lost', settled: false, due: { verb: 'create' } });
    expect(found).toMatchObject({ reason: 'NotRun', message: mentioning('Job/a-sync', 'image') });
    expect(found.message).not.toContain('password');
  });

  it.each([
    { what: 'finished', objects: [jobFor('old', ended('Complete'))], record: before },
    { what: 'failed', objects: [jobFor('old', ended('Failed'))], record: {} },
    { what: 'never started', objects: [jobFor('old'), waits], record: {} },
    { what: 'has no Pod', objects: [jobFor('old')], record: {} },
  ])('is replaced at once when the old one $what', ({ objects, record }) => {
    expect(look({ objects, record }).due).toMatchObject({
      verb: 'delete',
      uid: 'uid-of-job',
      propagation: 'Foreground',
    });
  });

  it('waits for the old one to end when that has started', () => {
    const found = look({ objects: [jobFor('old'), running], record: before });
    expect(found).toMatchObject({ is: 'progressing', settled: false, reason: 'OldRunActive' });
    expect(found.due).toBeUndefined();
  });

  it('waits until the old one is gone', () => {
    const going = jobFor('old');
    going.metadata.deletionTimestamp = at(now);
    expect(look({ objects: [going] })).toMatchObject({ is: 'progressing', reason: 'JobTerminating' });
    expect(look({ objects: [going] }).due).toBeUndefined();
  });
});

describe('a Job of a stranger', () => {
  it.each([
    { what: 'of nobody', metadata: { ownerReferences: [], annotations: {} } },
    {
      what: 'of another resource',
      metadata: { ownerReferences: [{ apiVersion: 'x', kind: 'Glance', name: 'a', uid: 'other', controller: true }] },
    },
  ])('is left alone when it is $what', ({ metadata }) => {
    const { metadata: own, ...rest } = jobFor('new', ended('Complete'));
    const found = look({ objects: [{ ...rest, metadata: { ...own, ...metadata } }] });
    expect(found).toMatchObject({ is: 'failed', settled: false, stalled: true, reason: 'NameConflict' });
    expect(found.due).toBeUndefined();
    expect(found.learned).toBeUndefined();
  });

  it('is waited for when it is of an earlier resource of this name: it goes with that', () => {
    const { metadata: own, ...rest } = jobFor('new', ended('Complete'));
    const ownerReferences = [{ apiVersion: 'x', kind: 'Keystone', name: 'a', uid: 'older', controller: true }];
    const found = look({ objects: [{ ...rest, metadata: { ...own, ownerReferences } }] });
    expect(found).toMatchObject({ is: 'absent', settled: false, reason: 'Terminating' });
    expect(found.due).toBeUndefined();
  });

  it('says that it is suspended, and how to let it run: a queue may hold it', () => {
    const suspended = jobFor('new', { conditions: [{ type: 'Suspended', status: 'True' }] });
    const found = look({ objects: [suspended] });
    expect(found).toMatchObject({ is: 'progressing', settled: false, reason: 'JobSuspended', troubled: true });
    expect(found.message).toContain('kubectl patch job a-sync');
    expect(found.due).toBeUndefined();
  });
});
