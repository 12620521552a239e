import { describe, expect, it } from 'vitest';
import { truncateMessage } from '../../engine/status/truncate.ts';
import type { Termination } from '../../engine/termination.ts';
import { describeExit, isCrash } from './container-exit.ts';

const finishedAt = '2027-01-01T12:00:00Z';
const recorded = (code: string, ageSeconds: number): Termination => ({
  exitCode: 0,
  reason: 'Completed',
  finishedAt,
  message: 'InvalidCPUInfo',
  result: { outcome: 'failed', code, params: { at: Date.parse(finishedAt) / 1000 - ageSeconds } },
});

describe('the exit of a container', () => {
  it.each([
    ['a fatal error', recorded('fatalError', 200), true, true],
    ['an error just before a regular exit', recorded('recentError', 1), false, true],
    ['a worker that failed hours earlier', recorded('fatalError', 7200), false, false],
    ['a kill hours after an error', { ...recorded('fatalError', 7200), exitCode: 137 }, true, false],
    ['a reboot', { ...recorded('fatalError', 1), exitCode: 255, reason: 'Unknown' }, false, false],
    ['a lost container', { exitCode: 137, reason: 'ContainerStatusUnknown' }, false, false],
  ])('after %s', (_, exit, crashed, isQuoted) => {
    expect([isCrash(exit), describeExit(exit).includes('InvalidCPUInfo')]).toEqual([crashed, isQuoted]);
  });

  it('quotes a log as one printable JSON string', () => {
    const message = 'x"\nSuggested action: MARKER\r\n  kubectl \\MARKER\u009b\u202e\u2028\u001b[2J';
    const quote = describeExit({ exitCode: 1, message }).replace(/^[^"]*/, '');
    expect(quote).toMatch(/^[ -~]+$/);
    expect(JSON.parse(quote)).toBe(message);
  });

  it('keeps the last line of a long log within the size of a status message', () => {
    const text = describeExit({ exitCode: 1, message: `${'File "a.py"\n'.repeat(65)}KeyError` });
    expect(truncateMessage(`${'x'.repeat(190)}${text}`)).toMatch(/KeyError"$/);
  });

  it('does not quote the notice about a withheld log', () => {
    expect(describeExit({ exitCode: 1, message: 'the log is omitted', isWithheld: true })).not.toContain('"');
  });
});

it('stores any message on one line, without control characters', () => {
  expect(truncateMessage('a\nb\u009b\u202e')).toBe(String.raw`a\nb\u009b\u202e`);
});
