import { describe, expect, it } from 'vitest';
import { mentioning } from '../../../../../test/support/messages.ts';
import {
  buildLiveObject,
  readyMariaDbWithStatus,
  createRenderContext,
  privilegedNamespace,
} from '../../../../../test/support/render-context.ts';
import { Builtin, type KubeObject } from '../../../../kube/object.ts';
import type { ResourceObservation } from '../../../engine/managed-resource.ts';
import {
  emptyCheckpoint,
  isJobRunInvalidated,
  applyCheckpointPatches,
  type Checkpoint,
} from '../../../engine/checkpoint.ts';
import { observeResource } from '../../../engine/gate.ts';
import { nova } from './index.ts';
import { Annotation } from '../../operator.ts';
import { passWith } from '../../../../tools/sandbox/nodes/behavior.ts';

interface ComputeNodes {
  /** The nodes whose compute Pod is ready. `notReady` lists the nodes whose compute Pod exists but is not ready. */
  readonly ready: readonly string[];
  readonly notReady?: readonly string[];
  /** The number of nodes that the DaemonSet selects. Defaults to the number of Pods. */
  readonly selected?: number;
  readonly annotations?: Record<string, string>;
}

/**
 * Simulates one Nova resource across reconciles. It carries over the checkpoint and lets the test decide how each Job
 * completes.
 */
class NovaHarness {
  checkpoint: Checkpoint = {
    ...emptyCheckpoint,
    jobOutputs: { 'cell-setup': '{"uuid":"0c9d4f0e-6f0f-4a55-9d3c-5b2f3f6f1a77"}' },
  };
  readonly #jobs = new Map<string, KubeObject>();

  observe(id: string, nodes: ComputeNodes): ResourceObservation {
    const { ready, notReady = [], selected = ready.length + notReady.length, annotations = {} } = nodes;
    const pods = [...ready, ...notReady].map((node) => computePodOn(node, ready.includes(node)));
    const counts = { desiredNumberScheduled: selected, updatedNumberScheduled: selected };
    const status = { ...counts, numberAvailable: Math.min(selected, ready.length) };
    const observeById = (resourceId: string, objects: readonly KubeObject[]): ResourceObservation => {
      const resource = nova.managedResources.find((candidate) => candidate.id === resourceId);
      if (resource === undefined) throw new Error(`no managed resource ${resourceId}`);
      return observeResource(
        createRenderContext<unknown>({
          kind: 'Nova',
          spec: nova.declaration.spec.parse({}),
          objects: [privilegedNamespace, ...objects],
          checkpoint: this.checkpoint,
          dependencies: { database: readyMariaDbWithStatus({ dataID: 'd1' }), identity: readyMariaDbWithStatus({}) },
          settings: { allowPrivileged: true },
          annotations,
        }),
        resource,
      );
    };
    const { action } = observeById('compute-node', []);
    if (action?.verb !== 'create') throw new Error('no DaemonSet');
    const daemonSet = buildLiveObject(Builtin.DaemonSet, 'a-compute', { ...action.object, status });
    const observation = observeById(id, [daemonSet, ...pods, ...this.#jobs.values()]);
    this.checkpoint = applyCheckpointPatches(this.checkpoint, observation.checkpointPatch ?? {});
    return observation;
  }

  /**
   * Executes all pending actions of the Job. Completes the Job if `terminationMessage` is given. Returns the created
   * Job's `HOSTS` value, or undefined if no Job was created.
   */
  runJob(id: string, nodes: ComputeNodes, terminationMessage?: string): string | undefined {
    let hosts: string | undefined;
    for (let action = this.observe(id, nodes).action; action !== undefined; action = this.observe(id, nodes).action) {
      if (action.verb === 'delete') for (const jobKey of [id, `${id} Pod`]) this.#jobs.delete(jobKey);
      if (action.verb !== 'create') continue;
      this.checkpoint = applyCheckpointPatches(this.checkpoint, action.writeAhead ?? {});
      const { spec } = action.object as unknown as { spec: { template: { spec: { containers: Container[] } } } };
      hosts = spec.template.spec.containers[0]?.env?.find(({ name }) => name === 'HOSTS')?.value;
      this.startJob(id, action.object);
      if (terminationMessage !== undefined) this.completeJob(id, terminationMessage);
    }
    return hosts;
  }

  startJob(id: string, { metadata, ...job }: KubeObject): void {
    this.#jobs.set(id, buildLiveObject(Builtin.Job, metadata.name, { ...job, metadata }));
  }

  completeJob(id: string, message: string): void {
    const job = this.#jobs.get(id);
    if (job === undefined) throw new Error(`no Job ${id}`);
    this.#jobs.set(id, { ...job, status: { conditions: [{ type: 'Complete', status: 'True' }] } });
    const labels = { ...componentLabels(id), 'batch.kubernetes.io/controller-uid': job.metadata.uid ?? '' };
    const terminated = { exitCode: 0, message };
    const status = { phase: 'Succeeded', containerStatuses: [{ name: id, state: { terminated } }] };
    this.#jobs.set(`${id} Pod`, buildLiveObject(Builtin.Pod, `a-${id}-x`, { metadata: { labels }, status }));
  }
}

const retains = (hosts: object): string => passWith({ hosts }).terminationMessage;

interface Container {
  readonly env?: { readonly name: string; readonly value?: string }[];
}

const componentLabels = (component: string) => ({
  'app.kubernetes.io/name': 'nova',
  'app.kubernetes.io/instance': 'a',
  'app.kubernetes.io/component': component,
});

function computePodOn(nodeName: string, ready: boolean): KubeObject {
  const containerStatuses = [{ name: 'nova-compute', ready }];
  const metadata = { labels: { ...componentLabels('compute-node'), 'openstack.k8s.io/node-group': 'default' } };
  return buildLiveObject(Builtin.Pod, `a-compute-${nodeName}`, { metadata, nodeName, status: { containerStatuses } });
}

const [oneNode, bothNodes] = [{ ready: ['one'] }, { ready: ['one', 'two'] }];

/** Returns a harness in which the hosts `one` and `two` are mapped to the cell. */
function harnessWithMappedHosts(): NovaHarness {
  const harness = new NovaHarness();
  expect(harness.runJob('discover-hosts', bothNodes, '')).toBe('one two');
  return harness;
}

describe('removed compute host', () => {
  it('is deregistered once, and triggers no further Job', () => {
    const harness = harnessWithMappedHosts();
    expect(harness.runJob('deregister-hosts', bothNodes, retains({}))).toBeUndefined();
    expect(harness.runJob('deregister-hosts', oneNode, retains({}))).toBe('two');
    expect(harness.runJob('deregister-hosts', oneNode, retains({}))).toBeUndefined();
    expect(harness.runJob('discover-hosts', oneNode, '')).toBeUndefined();
  });

  it('is mapped and deregistered again each time it returns and is removed', () => {
    const harness = harnessWithMappedHosts();
    for (const _ of ['first', 'again', 'and again']) {
      expect(harness.runJob('deregister-hosts', oneNode, retains({}))).toBe('two');
      expect(harness.runJob('deregister-hosts', bothNodes, retains({}))).toBeUndefined();
      expect(harness.runJob('discover-hosts', bothNodes, '')).toBe('one two');
      expect(harness.runJob('discover-hosts', bothNodes, '')).toBeUndefined();
    }
  });

  it('is also deregistered if another host has replaced it', () => {
    const harness = harnessWithMappedHosts();
    const replacedNodes = { ready: ['one', 'three'] };
    expect(harness.observe('deregister-hosts', replacedNodes).action).toBeUndefined();
    expect(harness.runJob('discover-hosts', replacedNodes, '')).toBe('one three');
    expect(harness.runJob('deregister-hosts', replacedNodes, retains({}))).toBe('two');
  });

  it.each([
    { description: 'its Pod exists but is not ready', nodes: { ready: ['one'], notReady: ['two'] } },
    { description: 'a selected node has no Pod yet', nodes: { ready: ['one'], selected: 2 } },
    { description: 'another node is not ready', nodes: { ready: [], notReady: ['one'] } },
    { description: 'the DaemonSet status is newer than the cached Pods', nodes: { ready: [], selected: 1 } },
  ])('is not deregistered while $description', ({ nodes }) => {
    expect(harnessWithMappedHosts().observe('deregister-hosts', nodes)).toMatchObject({
      reason: 'NotNeeded',
      nonBlocking: true,
    });
  });

  it('is mapped again after a deregistration has started, whatever its outcome', () => {
    const harness = harnessWithMappedHosts();
    expect(harness.runJob('deregister-hosts', oneNode)).toBe('two');
    expect(isJobRunInvalidated(harness.checkpoint.jobs['deregister-hosts'] ?? {})).toBe(true);
    const { action } = harness.observe('deregister-hosts', bothNodes);
    expect(action).toMatchObject({ verb: 'delete', why: mentioning('two') });
    harness.runJob('deregister-hosts', bothNodes);
    expect(harness.runJob('discover-hosts', bothNodes, '')).toBe('one two');
  });

  it('stays registered while it has instances, is reported, and is retried on request', () => {
    const harness = harnessWithMappedHosts();
    expect(harness.runJob('deregister-hosts', oneNode, retains({ two: 'servers' }))).toBe('two');
    const message = mentioning('two', 'kubectl openstack retry nova/a');
    expect(harness.observe('deregister-hosts', oneNode)).toMatchObject({
      health: 'ready',
      message,
      events: [{ type: 'Warning', reason: 'ComputeRemovalBlocked', message }],
    });
    expect(harness.observe('deregister-hosts', oneNode).message).toMatchSnapshot();
    const withRetry = { ...oneNode, annotations: { [Annotation.retry]: 'now' } };
    expect(harness.runJob('deregister-hosts', withRetry, retains({}))).toBe('two');
    expect(harness.runJob('deregister-hosts', withRetry, retains({}))).toBeUndefined();
    const after = harness.observe('deregister-hosts', oneNode);
    expect(after.reason).toBe('Succeeded');
    expect(after.message).not.toEqual(message);
    expect(after.events).toBeUndefined();
  });
});
