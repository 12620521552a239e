import { beforeEach, describe, expect, it } from 'vitest';
import { ApiError } from '../../kube/errors.ts';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { createLogger, type LogOptions } from './log.ts';

let lines: string[];

beforeEach(() => {
  lines = [];
});

function log(options: Partial<LogOptions> = {}) {
  const destination = { write: (line: string) => lines.push(line) };
  return createLogger({ clock: new VirtualClock(), destination, ...options });
}

const written = () => JSON.parse(lines.join('')) as Record<string, unknown>;

describe('the logger', () => {
  it('writes JSON lines with the time of the clock', () => {
    log().info({ attempt: 3 }, 'hello');
    expect(written()).toEqual({ level: 'info', time: '2026-01-01T00:00:00.000Z', attempt: 3, msg: 'hello' });
  });

  it('omits messages below its level', () => {
    log({ level: 'warn' }).info('hello');
    expect(lines).toEqual([]);
  });

  it.each([
    { description: 'a Secret', fields: { secret: { kind: 'Secret', data: { password: 'hunter2' } } } },
    { description: 'the data itself', fields: { data: { password: 'hunter2' } } },
    { description: 'stringData', fields: { object: { stringData: { a: 'hunter2' } } } },
    { description: 'a password', fields: { a: { b: { password: 'hunter2' } } } },
    { description: 'headers', fields: { request: { headers: { authorization: 'hunter2' } } } },
    {
      description: 'headers of a nested request',
      fields: { err: { request: { headers: { Authorization: 'hunter2' } } } },
    },
  ])('redacts $description', ({ fields }) => {
    log().info(fields, 'look');
    expect(lines.join('')).not.toContain('hunter2');
    expect(lines.join('')).toContain('***');
  });

  it('replaces the credentials of URLs and leaves the rest readable', () => {
    log().info('connecting to mysql+pymysql://keystone:hunter2@mariadb/keystone from https://host:1/a@b');
    expect(written()['msg']).toBe('connecting to mysql+pymysql://***@mariadb/keystone from https://host:1/a@b');
  });

  it('redacts the credentials of each host in a multi-host URL, and leaves other fields unchanged', () => {
    log().info({ at: 'x,y', mail: 'a@b' }, 'rabbit://nova:hunter2@one:5672,nova:hunter2@two:5672/cell');
    expect(written()).toMatchObject({ at: 'x,y', mail: 'a@b', msg: 'rabbit://***@one:5672,***@two:5672/cell' });
  });

  it('limits lines to 4 KB without exposing part of a password', () => {
    const long = 'is http://a:hunter2@b '.repeat(1000);
    log().warn({ name: 'a', note: long }, `see ${long}`);
    log().warn(Object.fromEntries(Array.from({ length: 500 }, (_, index) => [`field${index}`, 'of many'])), 'fields');
    expect(lines.map((line) => line.length <= 4096 && line.endsWith('}\n'))).toEqual([true, true]);
    const [first, second] = lines.map((line) => JSON.parse(line) as object);
    expect(first).toMatchObject({ level: 'warn', name: 'a', msg: expect.stringMatching(/^see is http.*…$/) as string });
    expect(second).toMatchObject({ level: 'warn', msg: 'fields' });
    expect(lines.join('')).not.toContain('hunter');
  });
});

describe('the logger in text format', () => {
  it('writes one readable line', () => {
    log({ format: 'text' }).warn({ attempt: 3, after: '5 s', key: 'a/b' }, 'waiting for MariaDB');
    expect(lines).toEqual(['00:00:00.000 WARN  waiting for MariaDB  attempt=3  after="5 s"  key=a/b\n']);
  });

  it('shows the stack of an error below it', () => {
    log({ format: 'text' }).error({ err: new ApiError('Conflict', 'too late') }, 'failed');
    expect(lines[0]).toMatch(/^00:00:00.000 ERROR failed\n {4}ApiError: too late\n {8}at .*\n/);
  });

  it('replaces terminal control characters', () => {
    log({ format: 'text' }).info('a\u001b[2J\u202eb');
    expect(lines).toEqual(['00:00:00.000 INFO  a\ufffd[2J\ufffdb\n']);
  });

  it('also redacts secrets', () => {
    log({ format: 'text' }).info({ password: 'x', note: 'is http://a:hunter2@b' }, 'look');
    expect(lines).toEqual(['00:00:00.000 INFO  look  password=***  note="is http://***@b"\n']);
  });
});
