import { describe, expect, it } from 'vitest';
import { mentioning } from '../../../../test/support/messages.ts';
import { live, mariadbSaying, scopeWith } from '../../../../test/support/scope.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { Annotation } from '../../engine/annotations.ts';
import type { Finding } from '../../engine/child.ts';
import { emptyLedger, isOvertaken, learn, type Ledger } from '../../engine/ledger.ts';
import { nova } from '../../nova.ts';

const namespace = live(Builtin.Namespace, 'ns', {
  metadata: { labels: { 'pod-security.kubernetes.io/enforce': 'privileged' } },
});

interface Given {
  /** Nodes with a compute that is ready, and those whose compute is not. */
  readonly ready: readonly string[];
  readonly ill?: readonly string[];
  /** Nodes that the DaemonSet is to run on; as many as have a Pod unless said. */
  readonly selected?: number;
  readonly annotations?: Record<string, string>;
}

/** A Nova whose Jobs end as they are told to, with its ledger, from look to look. */
class Story {
  ledger: Ledger = { ...emptyLedger, jobOutputs: { 'cell-setup': 'cell' } };
  readonly #jobs = new Map<string, KubeObject>();

  look(id: string, given: Given): Finding {
    const { ready, ill = [], selected = ready.length + ill.length, annotations = {} } = given;
    const pods = [...ready, ...ill].map((node) => computeOn(node, ready.includes(node)));
    const counts = { desiredNumberScheduled: selected, updatedNumberScheduled: selected };
    const status = { ...counts, numberAvailable: Math.min(selected, ready.length) };
    const look = (of: string, objects: readonly KubeObject[]): Finding => {
      const child = nova.children.find((each) => each.id === of);
      if (child === undefined) throw new Error(`no child ${of}`);
      return child.look(
        scopeWith<unknown>({
          kind: 'Nova',
          spec: nova.declaration.spec.parse({}),
          objects: [namespace, ...objects],
          record: this.ledger,
          peers: { database: mariadbSaying({ dataID: 'd1' }), identity: mariadbSaying({}) },
          settings: { allowPrivileged: true },
          annotations,
        }),
      );
    };
    const { due } = look('compute-node', []);
    if (due?.verb !== 'create') throw new Error('no DaemonSet');
    const set = live(Builtin.DaemonSet, 'a-compute', { ...due.object, status });
    const found = look(id, [set, ...pods, ...this.#jobs.values()]);
    this.ledger = learn(this.ledger, found.learned ?? {});
    return found;
  }

  /** Does what is due until nothing is; returns the hosts with which the Job was made, where it was. */
  run(id: string, given: Given, says?: string): string | undefined {
    let hosts: string | undefined;
    for (let due = this.look(id, given).due; due !== undefined; due = this.look(id, given).due) {
      if (due.verb === 'delete') for (const each of [id, `${id} Pod`]) this.#jobs.delete(each);
      if (due.verb !== 'create') continue;
      this.ledger = learn(this.ledger, due.noted ?? {});
      const { spec } = due.object as unknown as { spec: { template: { spec: { containers: Container[] } } } };
      hosts = spec.template.spec.containers[0]?.env?.find(({ name }) => name === 'HOSTS')?.value;
      this.begin(id, due.object);
      if (says !== undefined) this.end(id, says);
    }
    return hosts;
  }

  begin(id: string, { metadata, ...job }: KubeObject): void {
    this.#jobs.set(id, live(Builtin.Job, metadata.name, { ...job, metadata }));
  }

  end(id: string, message: string): void {
    const job = this.#jobs.get(id);
    if (job === undefined) throw new Error(`no Job ${id}`);
    this.#jobs.set(id, { ...job, status: { conditions: [{ type: 'Complete', status: 'True' }] } });
    const labels = { ...labelsOf(id), 'batch.kubernetes.io/controller-uid': job.metadata.uid ?? '' };
    const terminated = { exitCode: 0, message };
    const status = { phase: 'Succeeded', containerStatuses: [{ name: id, state: { terminated } }] };
    this.#jobs.set(`${id} Pod`, live(Builtin.Pod, `a-${id}-x`, { metadata: { labels }, status }));
  }
}

interface Container {
  readonly env?: { readonly name: string; readonly value?: string }[];
}

const labelsOf = (component: string) => ({
  'app.kubernetes.io/name': 'nova',
  'app.kubernetes.io/instance': 'a',
  'app.kubernetes.io/component': component,
});

function computeOn(nodeName: string, ready: boolean): KubeObject {
  const containerStatuses = [{ name: 'nova-compute', ready }];
  const metadata = { labels: labelsOf('compute-node') };
  return live(Builtin.Pod, `a-compute-${nodeName}`, { metadata, nodeName, status: { containerStatuses } });
}

const [one, both] = [{ ready: ['one'] }, { ready: ['one', 'two'] }];

/** Both are mapped, and `two` has left. */
function left(): Story {
  const story = new Story();
  expect(story.run('discover-hosts', both, '')).toBe('one two');
  return story;
}

describe('a compute that is gone', () => {
  it('is forgotten once, and no other Job runs for it', () => {
    const story = left();
    expect(story.run('forget-hosts', both, 'none')).toBeUndefined();
    expect(story.run('forget-hosts', one, 'none')).toBe('two');
    expect(story.run('forget-hosts', one, 'none')).toBeUndefined();
    expect(story.run('discover-hosts', one, '')).toBeUndefined();
  });

  it('is mapped anew and forgotten anew each time that it was back', () => {
    const story = left();
    for (const _ of ['first', 'again', 'and again']) {
      expect(story.run('forget-hosts', one, 'none')).toBe('two');
      expect(story.run('forget-hosts', both, 'none')).toBeUndefined();
      expect(story.run('discover-hosts', both, '')).toBe('one two');
      expect(story.run('discover-hosts', both, '')).toBeUndefined();
    }
  });

  it('is forgotten, too, where another has taken its place', () => {
    const story = left();
    const other = { ready: ['one', 'three'] };
    expect(story.look('forget-hosts', other).due).toBeUndefined();
    expect(story.run('discover-hosts', other, '')).toBe('one three');
    expect(story.run('forget-hosts', other, 'none')).toBe('two');
  });

  // detects-mutation: compute-removed-during-rollout
  it.each([
    { what: 'its Pod is there and not ready', given: { ready: ['one'], ill: ['two'] } },
    { what: 'a node that is selected has no Pod yet', given: { ready: ['one'], selected: 2 } },
    { what: 'another node is not ready', given: { ready: [], ill: ['one'] } },
    { what: 'the count is newer than the Pods that were seen', given: { ready: [], selected: 1 } },
  ])('may come back while $what', ({ given }) => {
    expect(left().look('forget-hosts', given)).toMatchObject({ reason: 'NotNeeded', beside: true });
  });

  it('is not taken for mapped once Nova was told to forget it, however that ended', () => {
    const story = left();
    expect(story.run('forget-hosts', one)).toBe('two');
    expect(isOvertaken(story.ledger.jobs['forget-hosts'] ?? {})).toBe(true);
    const { due } = story.look('forget-hosts', both);
    expect(due).toMatchObject({ verb: 'delete', why: mentioning('two') });
    story.run('forget-hosts', both);
    expect(story.run('discover-hosts', both, '')).toBe('one two');
  });

  it('stays with its servers, which is said, and is tried again on request', () => {
    const story = left();
    expect(story.run('forget-hosts', one, 'two=servers')).toBe('two');
    const message = mentioning('two', 'kubectl openstack retry nova/a');
    expect(story.look('forget-hosts', one)).toMatchObject({
      is: 'ready',
      message,
      notes: [{ type: 'Warning', reason: 'ComputeRemovalBlocked', message }],
    });
    expect(story.look('forget-hosts', one).message).toMatchSnapshot();
    const asked = { ...one, annotations: { [Annotation.retry]: 'now' } };
    expect(story.run('forget-hosts', asked, 'none')).toBe('two');
    expect(story.run('forget-hosts', asked, 'none')).toBeUndefined();
    const after = story.look('forget-hosts', one);
    expect(after.reason).toBe('Succeeded');
    expect(after.message).not.toEqual(message);
    expect(after.notes).toBeUndefined();
  });
});
