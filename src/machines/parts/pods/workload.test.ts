import type { V1DeploymentSpec } from '@kubernetes/client-node';
import { describe, expect, it } from 'vitest';
import { mentioning, numbersIn } from '../../../../test/support/messages.ts';
import { digest, now, otherDigest, pod } from '../../../../test/support/scope.ts';
import { type Spec, scope, common, api, set, stored, up, once } from '../../../../test/support/some-workload.ts';
import { type KubeObject } from '../../../kube/object.ts';
import { Annotation } from '../../engine/annotations.ts';
import type { Child } from '../../engine/child.ts';
import { daemonSet } from './daemon-set.ts';
import { deployment } from './workload.ts';

describe('a Deployment', () => {
  it('does not count as serving just after its program has failed, and is asked again once that is over', () => {
    const answersSince = now - 4000;
    const status = {
      phase: 'Running',
      conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: new Date(answersSince).toISOString() }],
      containerStatuses: [
        {
          name: 'api',
          ready: true,
          restartCount: 1,
          state: { running: {} },
          lastState: { terminated: { exitCode: 137 } },
        },
      ],
    };
    const objects = [stored(api, {}, up), pod('api', status)];
    expect(api.look(scope({ objects }))).toMatchObject({ is: 'ready', serves: false, wakeAt: answersSince + 10_000 });
    expect(api.look(scope({ objects, now: answersSince + 10_000 }))).toMatchObject({ is: 'ready', serves: true });
  });

  it('is complete with every replica of the present template available, and that is learned', () => {
    const found = api.look(scope({ objects: [stored(api, {}, up)] }));
    expect(found).toMatchObject({
      is: 'ready',
      settled: true,
      learned: { completed: { api: 'image:1' } },
      message: mentioning('Deployment/a-api'),
    });
    expect(numbersIn(found.message)).toEqual([1, 1]);
  });

  it.each([
    { what: 'nothing is said yet', status: {} },
    { what: 'the change is not seen yet', status: { ...up, observedGeneration: 1 } },
    { what: 'a replica is not available', status: { ...up, availableReplicas: 0 }, reason: 'Degraded' },
    { what: 'an old replica is left', status: { ...up, replicas: 2 } },
    { what: 'a replica is of the old template', status: { ...up, updatedReplicas: 0 } },
  ])('is not complete where $what, and settled only if it once was', ({ status, reason = 'RollingOut' }) => {
    const objects = [stored(api, {}, status)];
    expect(api.look(scope({ objects }))).toMatchObject({ is: 'progressing', settled: false, reason: 'RollingOut' });
    expect(api.look(scope({ objects, ...once }))).toMatchObject({ is: 'progressing', settled: true, reason });
    const other = { record: { completed: { api: 'image:0' } } };
    expect(api.look(scope({ objects, ...other })).settled).toBe(false);
  });

  it('of four and more takes none away in a rollout before another answers; of fewer that is so by default', () => {
    const spec = (replicas: number) => stored(deployment({ ...common, replicas: () => replicas }))['spec'];
    expect(spec(4)).toMatchObject({ strategy: { rollingUpdate: { maxUnavailable: 0 } } });
    expect(spec(3)).not.toHaveProperty('strategy');
  });

  it('with no replicas is complete with none', () => {
    const none = { observedGeneration: 2 };
    expect(api.look(scope({ spec: { replicas: 0 }, objects: [stored(api, { replicas: 0 }, none)] })).is).toBe('ready');
  });

  it('is not complete for an image that it does not run yet', () => {
    const found = api.look(scope({ spec: { image: 'image:2' }, objects: [stored(api, {}, up)], ...once }));
    expect(found).toMatchObject({
      is: 'progressing',
      settled: false,
      due: { verb: 'apply', cause: 'desiredState' },
    });
  });

  it('tells of the Pod that cannot come up, or of what the controller says', () => {
    const crash = pod('api', {
      containerStatuses: [
        {
          name: 'api',
          state: { waiting: { reason: 'CrashLoopBackOff' } },
          lastState: { terminated: { exitCode: 42, message: 'boom' } },
        },
      ],
    });
    const objects = [stored(api, {}, { ...up, availableReplicas: 0 })];
    expect(api.look(scope({ objects: [...objects, crash] }))).toMatchObject({
      reason: 'CrashLoopBackOff',
      by: { kind: 'Pod' },
      message: mentioning('Deployment/a-api', 'Pod/a-api-x', 'CrashLoopBackOff', 42, 'boom'),
    });
    const conditions = [{ type: 'ReplicaFailure', status: 'True', reason: 'FailedCreate', message: 'exceeded quota' }];
    expect(api.look(scope({ objects: [stored(api, {}, { ...up, availableReplicas: 0, conditions })] }))).toMatchObject({
      reason: 'FailedCreate',
      message: mentioning('Deployment/a-api', 'exceeded quota'),
    });
  });

  it('counts no Pod of the template before, and tells of the newest Pod, not of what is left of an evicted one', () => {
    const evicted = pod('api', { phase: 'Failed', reason: 'Evicted' });
    const other = pod('api', { containerStatuses: [{ name: 'api', state: { waiting: { reason: 'ErrImagePull' } } }] });
    const status = { ...up, replicas: 2, unavailableReplicas: 1 };
    const { reason, message } = api.look(scope({ objects: [stored(api, {}, status), evicted, other] }));
    expect({ reason, counts: numbersIn(message) }).toEqual({ reason: 'ErrImagePull', counts: [0, 1] });
  });

  it.each([
    { what: 'by its end, where it has not answered since', unreadySeconds: 1, reason: 'CrashLoopBackOff' },
    { what: 'by what is now, where it has', unreadySeconds: 60, reason: 'Degraded' },
  ])('whose program failed once is explained $what', ({ unreadySeconds, reason }) => {
    const at = (seconds: number) => new Date(now + (seconds - 65) * 1000).toISOString();
    const conditions = [{ type: 'Ready', status: 'False', lastTransitionTime: at(unreadySeconds) }];
    const state = { running: { startedAt: at(0) } };
    const failed = { name: 'api', ready: false, restartCount: 1, state, lastState: { terminated: { exitCode: 1 } } };
    const silent = pod('api', { phase: 'Running', conditions, containerStatuses: [failed] });
    const objects = [stored(api, {}, { ...up, availableReplicas: 0 }), silent];
    expect(api.look(scope({ objects, ...once }))).toMatchObject({ reason });
  });

  it('that was complete names the Pod that does not answer, and its node', () => {
    const conditions = [{ type: 'Ready', status: 'False' }];
    const silent = { ...pod('api', { phase: 'Running', conditions }), nodeName: 'one' };
    const objects = [stored(api, {}, { ...up, availableReplicas: 0 }), silent];
    expect(api.look(scope({ objects, ...once }))).toMatchObject({
      reason: 'Degraded',
      by: { kind: 'Pod', name: 'a-api-x' },
      message: mentioning('Deployment/a-api', 'Pod/a-api-x', 'Node/one'),
    });
    const refusals = { [silent.metadata.uid ?? '']: 'Readiness probe failed: the volume is nearly full' };
    expect(api.look(scope({ objects, refusals, ...once })).message).toContain(
      'Readiness probe failed: the volume is nearly full',
    );
  });

  it.each([
    { what: 'nothing', spec: {} },
    { what: 'an empty list', spec: { tolerations: [] } },
    { what: 'a fraction of a core', spec: { cpu: '0.7' }, stored: '700m' },
  ])('is not applied again where the spec says $what', (row) => {
    const found = stored(api, row.spec, up);
    const text = JSON.stringify(found).replaceAll('"0.7"', `"${row.stored}"`);
    expect(api.look(scope({ spec: row.spec, objects: [JSON.parse(text) as KubeObject] })).due).toBeUndefined();
  });

  it('is brought back where somebody changed it, with both values in the reason', () => {
    const changed = stored(api, {}, up);
    (changed['spec'] as { replicas: number }).replicas = 7;
    const { due } = api.look(scope({ objects: [changed] }));
    expect(due).toMatchObject({ verb: 'apply', why: mentioning('spec.replicas', 7, 1) });
    expect(due).not.toMatchObject({ cause: expect.anything() });
  });

  it('restarts its Pods for another configuration, and for no other digest key', () => {
    const objects = [stored(api, {}, up)];
    const restarted = api.look(scope({ objects, spec: { config: 'other' } })).due;
    const templateOf = (due: typeof restarted) =>
      due !== undefined && 'object' in due
        ? (due.object['spec'] as { template: { metadata: { annotations: Record<string, string> } } }).template.metadata
        : undefined;
    expect(templateOf(restarted)?.annotations[Annotation.config]).toBe(digest('other'));
    const otherKey = api.look(scope({ objects, digest: otherDigest })).due;
    expect(templateOf(otherKey)?.annotations[Annotation.config]).toBe(digest('config'));
  });

  it('restarts its Pods for another configuration also after the digest key was lost', () => {
    const look = (live: KubeObject, config = 'config') =>
      api.look(scope({ objects: [live], digest: otherDigest, spec: { config } })).due as { object: KubeObject };
    const { object } = look(stored(api, {}, up));
    const kept = { ...stored(api, {}, up), metadata: { ...object.metadata, uid: 'u', generation: 2 } };
    const mine = (config: string) => ({
      spec: { template: { metadata: { annotations: { [Annotation.config]: config } } } },
    });
    expect(object).toMatchObject(mine(digest('config')));
    expect(look(kept, 'other').object).toMatchObject(mine(otherDigest('other')));
  });

  it('lets a Pod that others call answer for a while when another takes its place, where one does', () => {
    const listens = (given: ReturnType<typeof scope>) => {
      const spec = common.pod(given);
      const ports = [{ containerPort: 80 }];
      return { ...spec, containers: spec.containers.map((one) => ({ ...one, ports })) };
    };
    const containerOf = (child: Child<Spec>) =>
      (stored(child)['spec'] as V1DeploymentSpec).template.spec?.containers[0];
    const lifecycle = { preStop: { sleep: { seconds: 5 } } };
    expect(containerOf(deployment({ ...common, pod: listens }))).toMatchObject({ lifecycle });
    expect(containerOf(deployment({ ...common, pod: listens, strategy: 'Recreate' }))).not.toHaveProperty('lifecycle');
    expect(containerOf(api)).not.toHaveProperty('lifecycle');
  });

  it('none of whose Pods is let in quotes the cluster, once that was asked for', () => {
    const live = stored(set, {}, { ...up, replicas: 0, readyReplicas: 0, updatedReplicas: 0 });
    const unexplained = { uid: live.metadata.uid, namespace: 'ns' };
    expect(set.look(scope({ objects: [live] }))).toMatchObject({ reason: 'RollingOut', unexplained });
    const refusals = { [live.metadata.uid ?? '']: 'pods "a-api-0" is forbidden: exceeded quota: small' };
    expect(set.look(scope({ objects: [live], refusals }))).toMatchObject({
      reason: 'FailedCreate',
      stalled: true,
      message: mentioning('StatefulSet/a-api', 'pods "a-api-0" is forbidden: exceeded quota: small'),
      unexplained,
    });
    // One that only starts is no riddle.
    const starts = pod('api', { phase: 'Pending', containerStatuses: [{ name: 'api', ready: false }] });
    expect(set.look(scope({ objects: [live, starts] }))).not.toHaveProperty('unexplained');
  });

  it('that is being deleted is waited for, and one of a stranger left alone', () => {
    const going = stored(api, {}, up);
    going.metadata.deletionTimestamp = 'now';
    expect(api.look(scope({ objects: [going] }))).toMatchObject({ is: 'absent', reason: 'Terminating' });
    expect(api.look(scope({ objects: [going] })).due).toBeUndefined();
    const strange = stored(api, {}, up);
    strange.metadata.ownerReferences = [{ apiVersion: 'x', kind: 'Helm', name: 'h', uid: 'other', controller: true }];
    const found = api.look(scope({ objects: [strange] }));
    expect(found).toMatchObject({ is: 'failed', stalled: true, reason: 'NameConflict' });
    expect(found.message).toContain('Helm/h');
    expect(found.due).toBeUndefined();
  });
});

describe('a Pod that does not end', () => {
  const going = (ms: number) => {
    const found = pod('api', { phase: 'Running' });
    const deletionTimestamp = new Date(now + ms).toISOString();
    return { ...found, nodeName: 'gone', metadata: { ...found.metadata, deletionTimestamp } };
  };
  const seen = (ms: number) =>
    api.look(scope({ objects: [stored(api, {}, { ...up, availableReplicas: 0 }), going(ms)], ...once }));

  it('is waited for until it is half a minute late', () => {
    expect(seen(-10_000)).toMatchObject({ reason: 'Degraded', wakeAt: now + 20_000 });
    expect(seen(-10_000).stalled).toBeUndefined();
  });

  it('needs a person then, who is told the node and what to do', () => {
    const found = seen(-30_000);
    expect(found).toMatchObject({ stalled: true, reason: 'PodStuckTerminating', by: { kind: 'Pod', name: 'a-api-x' } });
    expect(found.message).toContain('kubectl get node gone');
  });

  it('does not get the advice for a StatefulSet if it belongs to a DaemonSet', () => {
    const daemons = daemonSet<Spec>(common);
    const status = { observedGeneration: 2, desiredNumberScheduled: 1 };
    expect(daemons.look(scope({ objects: [stored(daemons, {}, status), going(-30_000)] }))).toMatchObject({
      stalled: true,
      reason: 'NodePodStuckTerminating',
      by: { kind: 'Pod', name: 'a-api-x' },
    });
  });
});

describe('a DaemonSet', () => {
  const daemons = daemonSet<Spec>({
    ...common,
    pod: (given) => ({ ...common.pod(given), nodeSelector: { 'openstack.k8s.io/network': 'ns.a' } }),
  });
  const everywhere = {
    observedGeneration: 2,
    desiredNumberScheduled: 2,
    updatedNumberScheduled: 2,
    numberAvailable: 2,
  };

  it.each([
    { what: 'one Pod on each node', status: everywhere, is: 'ready', counts: [2, 2] },
    {
      what: 'a node without',
      status: { ...everywhere, numberAvailable: 1 },
      is: 'progressing',
      counts: [1, 2],
    },
    {
      what: 'a node that has the old one',
      status: { ...everywhere, updatedNumberScheduled: 1 },
      is: 'progressing',
      counts: [1, 2],
    },
    {
      what: 'a change that is not seen yet',
      status: { ...everywhere, observedGeneration: 1 },
      is: 'progressing',
      counts: [],
    },
    {
      what: 'no node that it may run on',
      status: { observedGeneration: 2 },
      is: 'ready',
      counts: [],
      data: ['openstack.k8s.io/network=ns.a'],
    },
  ])('with $what is $is', ({ status, is, counts, data = [] }) => {
    const found = daemons.look(scope({ objects: [stored(daemons, {}, status)] }));
    expect(found).toMatchObject({ is, message: mentioning('DaemonSet/a-api', ...data) });
    expect(numbersIn(found.message)).toEqual(counts);
  });
});
