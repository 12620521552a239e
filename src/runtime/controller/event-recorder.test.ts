import { describe, expect, it } from 'vitest';
import { Builtin, type KubeObject } from '../../kube/object.ts';
import { createSandboxClient } from '../../tools/sandbox/api/client.ts';
import { buildSecret, createTestApi } from '../../tools/sandbox/test-fixtures.ts';
import { EventRecorder } from './event-recorder.ts';

const warning = { type: 'Warning', reason: 'SecretChanged', message: 'the Secret was edited' } as const;
const minute = 60_000;

function setUpRecorder() {
  const { api, clock } = createTestApi();
  const errors: unknown[] = [];
  const involved = api.create(Builtin.Secret, buildSecret('s'));
  const recorder = new EventRecorder({
    client: createSandboxClient(api),
    controller: 'openstack-operator',
    clock,
    identity: 'me',
    onError: (error) => errors.push(error),
  });
  const events = (): KubeObject[] => api.list(Builtin.Event, {}).items;
  const record = async (
    spec: { type: 'Normal' | 'Warning'; reason: string; message: string } = warning,
    target = involved,
  ) => {
    recorder.record(target, spec, 'Observe');
    await recorder.flush();
  };
  return { api, clock, errors, involved, events, record, recorder };
}

describe('EventRecorder', () => {
  it('writes an Event with the object, the reason and the reporting instance', async () => {
    const { events, record, involved, errors } = setUpRecorder();
    await record();
    expect(errors).toEqual([]);
    expect(events()).toMatchObject([
      {
        type: 'Warning',
        reason: 'SecretChanged',
        note: 'the Secret was edited',
        action: 'Observe',
        reportingController: 'openstack-operator',
        reportingInstance: 'me',
        regarding: { kind: 'Secret', name: 's', namespace: 'default', uid: involved.metadata.uid },
      },
    ]);
    expect(events()[0]?.['eventTime']).toMatch(/\.\d{6}Z$/);
  });

  it('counts repeats and updates the Event at most every five minutes', async () => {
    const { api, clock, events, record } = setUpRecorder();
    await record();
    const { version } = api.store;
    for (let times = 0; times < 10; times++) await record();
    expect(api.store.version).toBe(version);
    await clock.advance(5 * minute);
    await record();
    expect(events()).toHaveLength(1);
    expect(events()[0]?.['series']).toMatchObject({ count: 12 });
  });

  it('creates separate Events for different messages, reasons and objects', async () => {
    const { api, events, record } = setUpRecorder();
    await record();
    await record({ ...warning, message: 'other' });
    await record({ ...warning, reason: 'Other' });
    await record(warning, api.create(Builtin.Secret, buildSecret('t')));
    expect(events()).toHaveLength(4);
    expect(new Set(events().map((event) => event.metadata.name)).size).toBe(4);
  });

  it('recreates an Event that has expired on the API server', async () => {
    const { api, clock, errors, events, record } = setUpRecorder();
    await record();
    api.delete(Builtin.Event, { namespace: 'default', name: events()[0]?.metadata.name ?? '' }, {});
    await clock.advance(90 * minute);
    await record();
    expect(errors).toEqual([]);
    expect(events()).toMatchObject([{ reason: 'SecretChanged' }]);
  });

  it('truncates a message to the limit of the API server', async () => {
    const { events, record, errors } = setUpRecorder();
    await record({ ...warning, message: 'x'.repeat(5000) });
    expect(errors).toEqual([]);
    expect(events()[0]?.['note']).toHaveLength(1024);
  });

  it('reports a failed write without throwing', async () => {
    const { errors, record, involved } = setUpRecorder();
    await record(warning, { ...involved, metadata: { ...involved.metadata, namespace: 'nowhere' } });
    expect(errors).toHaveLength(1);
  });

  it('tracks 1000 Events and evicts the oldest', async () => {
    const { events, record } = setUpRecorder();
    await record();
    for (let count = 0; count < 1000; count++) await record({ ...warning, message: `${count}` });
    await record();
    expect(events().filter((event) => event['note'] === warning.message)).toHaveLength(2);
  });
});
