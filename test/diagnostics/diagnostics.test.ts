import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { conditionOf } from '../support/cloud.ts';
import { harmless, troubles, type Trouble } from './faults.ts';
import { openStage, podsOf, resourceOf, strike, type Line, type Stage, type Told } from './stage.ts';

let stage: Stage;
beforeAll(async () => {
  stage = await openStage();
  expect(await stage.cloud.clock.until(stage.isUp, 600_000)).toBe(true);
});
afterAll(() => stage.close());

type Channels = Readonly<Record<string, (told: Told, trouble: Trouble) => string>>;

/** What each channel says while a fault lasts: the object that is the cause, and what is wrong with it. */
const during: Channels = {
  'kubectl get': ({ columns }) => String(columns['Waiting-For']),
  'kubectl openstack status': ({ status }, { kind }) => linesWith(status, `${kind}/`),
  'kubectl openstack why, of it': ({ why }) => why,
  'kubectl openstack why, of all': ({ whyAll }) => whyAll,
  'kubectl openstack why, of the cloud that it is part of': ({ whyCloud }) => whyCloud,
  'its page': ({ page }) => page,
  'a Warning among its Events': ({ events }) => textOf(events.filter(({ level }) => level === 'Warning')),
  'a warning in the log': ({ log }) => textOf(log.filter(({ level }) => level === 'warn')),
};

/** What each says once it is over: the object, and from when to when. */
const afterwards: Channels = {
  'kubectl openstack history': ({ history }) => history,
  'its page': ({ page }) => page,
  'its Events, the last of them Normal': ({ events }) => (events.at(-1)?.level === 'Normal' ? textOf(events) : ''),
  'the log': ({ log }) => textOf(log),
};

describe.each(troubles)('$fault of $component', (trouble) => {
  const { kind, object, reason, says, backTo, minutes = 4 } = trouble;
  const times = { began: 0, ended: 0, up: 0 };
  const wrong: string[] = [];
  let told: Told;
  let after: Told;

  beforeAll(async () => {
    const { clock, world } = stage.cloud;
    expect(stage.isUp()).toBe(true);
    // What comes again within minutes is the same outage.
    await clock.advance(15 * 60_000);
    stage.listen();
    times.began = clock.now();
    const end = await strike(stage, trouble);
    for (let seconds = 0, wasNot = false; seconds < minutes * 60; seconds += 5) {
      await clock.advance(5_000);
      const cr = resourceOf(stage.cloud, kind);
      const [ready, available] = ['Ready', 'Available'].map((type) => conditionOf(cr, type)?.status);
      const answers = podsOf(world, trouble).some((pod) => conditionOf(pod, 'Ready')?.status === 'True');
      if (ready === 'True' && wasNot) wrong.push(`Ready after ${seconds + 5} s`);
      if ((available === 'True') !== answers) wrong.push(`Available is ${available} after ${seconds + 5} s`);
      wasNot ||= ready === 'False';
    }
    told = await stage.tell(kind);
    end();
    times.ended = clock.now();
    expect(await clock.until(stage.isUp, 1_200_000)).toBe(true);
    times.up = clock.now();
    await clock.advance(30_000);
    after = await stage.tell(kind);
  });

  it('is the cause in the status', () => {
    expect(told.cause).toMatchObject({ reason });
    expect(`${told.cause?.kind}/${told.cause?.name}`).toMatch(new RegExp(`^${object}`));
    expect(Date.parse(told.cause?.since ?? '')).toBeLessThan(times.ended);
  });

  it('has the expected status message', () => {
    expect(withoutGeneratedValues(String(told.columns['Waiting-For']))).toMatchSnapshot();
  });

  it('is never Ready while it lasts, and Available exactly while a Pod answers', () => {
    expect(told.columns).toMatchObject({ Ready: 'False', State: backTo ?? 'Degraded' });
    expect(wrong).toEqual([]);
  });

  it.each(Object.keys(during))('is told by %s', (name) => {
    const text = during[name]?.(told, trouble);
    expect(text).toContain(object);
    expect(text).toContain(says ?? told.columns['Waiting-For']);
  });

  it('is the one outage that is listed afterwards, unless a step was to be done again', () => {
    const outages = after.outages.map(({ kind, name, reason, startTime = '', endTime = '' }) => ({
      what: `${kind}/${name} ${reason}`,
      from: Date.parse(startTime),
      until: Date.parse(endTime),
    }));
    const what = expect.stringMatching(new RegExp(`^${object}.*${reason}$`)) as string;
    expect(outages).toEqual(backTo === undefined ? [{ what, from: near(times.began), until: near(times.up) }] : []);
  });

  it.each(Object.keys(afterwards))('is told afterwards, from when to when, by %s', (name) => {
    const text = afterwards[name]?.(after, trouble) ?? '';
    expect(text).toContain(object);
    const told = [...text.matchAll(/(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d:\d\d)/g)].map(([, day, time]) =>
      Date.parse(`${day}T${time}Z`),
    );
    expect(told).toEqual(expect.arrayContaining([near(times.began), near(times.up)]));
  });

  it('is counted by the metrics, there and back', () => {
    const ours = after.passages.filter((passage) => passage.startsWith(`${kind} `));
    expect(ours[0]).toBe(`${kind} Ready ${backTo ?? 'Degraded'}`);
    expect(ours.at(-1)).toMatch(/ Ready$/);
  });
});

it.each(harmless)('%s, from which the operator alone suffers, is no news of any resource', async (fault) => {
  const { clock, world } = stage.cloud;
  await clock.advance(15 * 60_000);
  stage.listen();
  world.faults.begin(fault);
  await clock.advance(120_000);
  world.faults.end(fault);
  await clock.advance(30_000);
  for (const { kind } of stage.resources()) {
    const { ready, outages, events, log } = await stage.tell(kind);
    expect({ kind, ready, outages, events, log }).toEqual({ kind, ready: 'True', outages: [], events: [], log: [] });
  }
});

/** Within some seconds: an outage is seen, and noted, a little later. */
function near(time: number): number {
  return expect.toSatisfy(
    (found: number) => Math.abs(found - time) <= 15_000,
    `near ${new Date(time).toISOString()}`,
  ) as number;
}

/** Masks timestamps, Pod name suffixes and the node that the scheduler chose. */
function withoutGeneratedValues(message: string): string {
  return message
    .replaceAll(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, '<time>')
    .replaceAll(/(-[b-df-hj-np-tv-z2-9]{6,10})?-[b-df-hj-np-tv-z2-9]{5}\b/g, '-<suffix>')
    .replaceAll(/(?<=Node\/|node )(one|two|three)\b/g, '<node>');
}

function textOf(lines: readonly Line[]): string {
  return lines.map(({ time, msg }) => `${time} ${msg}\n`).join('');
}

function linesWith(text: string, word: string): string {
  return text
    .split('\n')
    .filter((line) => line.includes(word))
    .join('\n');
}
