import { EventEmitter } from 'node:events';
import type { Response } from 'express';
import { beforeEach, describe, expect, it } from 'vitest';
import type { KubeObject } from '../../kube/object.ts';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { kinds } from '../../machines/index.ts';
import type { OperatorView } from '../../runtime/server/operator-view.ts';
import { allowAllAuthorizer } from './access/access.ts';
import { ResourceChangeStream } from './stream.ts';

/** A server response whose backpressure the test controls through `isFull`. */
class FakeResponse extends EventEmitter {
  readonly written: string[] = [];
  isFull = false;
  destroyed = false;
  writableEnded = false;
  writableLength = 0;
  writeHead(): this {
    return this;
  }
  write(text: string): boolean {
    this.written.push(text);
    return !this.isFull;
  }
  destroy(): void {
    this.destroyed = true;
    this.emit('close');
  }
  end(): void {
    this.writableEnded = true;
    this.emit('close');
  }
  get events(): string[] {
    return this.written.filter((text) => text.startsWith('id: '));
  }
}

const clock = new VirtualClock();
let notify: (key: string) => void;
let generation: number;
let stream: ResourceChangeStream;
let view: OperatorView;

const cr = (name: string): KubeObject => ({
  apiVersion: 'openstack.k8s.io/v1alpha1',
  kind: 'Keystone',
  metadata: { name, namespace: 'ns', uid: name, generation },
});

beforeEach(() => {
  generation = 0;
  view = {
    kinds,
    now: () => clock.now(),
    staleness: () => undefined,
    find: (_: unknown, { name }: { name: string }) => (name === 'gone' ? undefined : cr(name)),
    subscribe: (listener: (key: string) => void) => {
      notify = listener;
      return () => {};
    },
  } as unknown as OperatorView;
  stream = new ResourceChangeStream({ view, clock, epoch: 'e1', ringSize: 5, maxClients: 2 });
});

async function change(name: string): Promise<void> {
  generation += 1;
  notify(`Keystone/ns/${name}`);
  await Promise.resolve();
}

function open(lastEventId?: string, filter = {}, authorizer = allowAllAuthorizer): FakeResponse {
  const response = new FakeResponse();
  expect(stream.open(response as unknown as Response, authorizer, filter, lastEventId)).toBe(true);
  return response;
}

describe('ResourceChangeStream', () => {
  it('starts with a reset if the last event ID is missing or from another process', async () => {
    expect(open().events).toEqual(['id: e1-0\nevent: reset\ndata: {}\n\n']);
    await change('a');
    expect(open('e0-0').events[0]).toContain('event: reset');
  });

  it('resumes after the last event ID without repeating events', async () => {
    for (const name of ['a', 'b', 'c']) await change(name);
    const { events } = open('e1-1');
    expect(events.map((text) => text.split('\n')[0])).toEqual([]);
    const late = open('e1-1');
    await Promise.resolve();
    expect(late.events.map((text) => text.split('\n')[0])).toEqual(['id: e1-2', 'id: e1-3']);
    await change('d');
    expect(late.events.at(-1)).toContain('id: e1-4');
  });

  it('sends a reset if the last event ID is older than the buffer or in the future', async () => {
    for (let count = 0; count < 9; count++) await change('a');
    expect(open('e1-2').events[0]).toContain('event: reset');
    expect(open('e1-99').events[0]).toContain('event: reset');
  });

  it('reports deleted resources', async () => {
    const response = open();
    await change('gone');
    expect(response.events.at(-1)).toContain('"isShown":true');
    expect(response.events.at(-1)).not.toContain('"summary"');
  });

  it('sends only events that match the filter', async () => {
    const response = open(undefined, { name: 'b' });
    const other = open(undefined, { kind: 'MariaDB' });
    for (const name of ['a', 'b']) await change(name);
    expect(response.events.slice(1)).toHaveLength(1);
    expect(other.events.slice(1)).toHaveLength(0);
  });

  it('omits resources that the user may not see', async () => {
    const response = open(undefined, {}, { ...allowAllAuthorizer, canView: (_, namespace) => namespace !== 'ns' });
    await change('a');
    await change('gone');
    expect(response.events.slice(1)).toEqual([]);
  });

  it('keeps only the latest event per resource for a slow client and eventually disconnects it', async () => {
    const response = open();
    response.isFull = true;
    await change('a');
    for (let count = 0; count < 1000; count++) await change(count % 2 === 0 ? 'a' : 'b');
    expect(response.events).toHaveLength(2);
    expect(stream.queuedBytes).toBeLessThan(2_000);
    response.isFull = false;
    response.emit('drain');
    expect(response.events).toHaveLength(4);
    expect(response.events.at(-1)).toContain('"generation":1001');
    response.isFull = true;
    await change('a');
    await clock.advance(31_000);
    expect(response.destroyed).toBe(true);
    expect(stream.clients).toBe(0);
  });

  it('sends heartbeats while idle', async () => {
    const response = open();
    await clock.advance(31_000);
    expect(response.written.filter((text) => text.startsWith(': '))).toHaveLength(2);
  });

  it('limits the streams per user so that other users can connect', () => {
    stream.close();
    stream = new ResourceChangeStream({ view, clock, epoch: 'e1', maxClients: 4, maxClientsPerUser: 2 });
    const isOpen = (name: string): boolean =>
      stream.open(new FakeResponse() as unknown as Response, { ...allowAllAuthorizer, name }, {}, undefined);
    expect(['ann', 'ann', 'ann', 'bob'].map(isOpen)).toEqual([true, true, false, true]);
  });

  it('limits the total number of streams', () => {
    open();
    open();
    expect(stream.open(new FakeResponse() as unknown as Response, allowAllAuthorizer, {}, undefined)).toBe(false);
    stream.close();
    expect(stream.clients).toBe(0);
  });
});
