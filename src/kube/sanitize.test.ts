import { expect, it } from 'vitest';
import { sanitizeForTerminal } from './sanitize.ts';

it('replaces terminal and bidirectional control characters, but keeps newlines, tabs and non-Latin text', () => {
  expect(sanitizeForTerminal('a\u001b[31m b\u0007 \u202edaer\u2069 \ud800')).toBe(
    'a\ufffd[31m b\ufffd \ufffddaer\ufffd \ufffd',
  );
  expect(sanitizeForTerminal('one\n\ttwo é 😀 שלום')).toBe('one\n\ttwo é 😀 שלום');
});
