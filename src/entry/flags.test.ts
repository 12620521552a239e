import { expect, it, vi } from 'vitest';
import { parseOperatorFlags } from './flags.ts';
import { parseSandboxFlags } from './sandbox-flags.ts';

it.each([
  [[], true],
  [['--leader-elect'], true],
  [['--leader-elect=true'], true],
  [['--leader-elect=false'], false],
])('parses %j as leaderElect=%s', (args, expected) => {
  expect(parseOperatorFlags(args).leaderElect).toBe(expected);
});

it('accepts an empty list of allowed images', () => {
  expect(parseOperatorFlags(['--allowed-images=']).allowedImages).toEqual([]);
});

it('accepts the image flags of the operator in the sandbox', () => {
  expect(parseSandboxFlags(['--distro', 'rocky-9'])).toMatchObject({ distro: 'rocky-9', workers: 16, httpPort: 0 });
});

it('allows privileged Pods in the sandbox by default, but not in the operator', () => {
  const sandbox = [[], ['--no-allow-privileged']].map((args) => parseSandboxFlags(args).allowPrivileged);
  expect([...sandbox, parseOperatorFlags([]).allowPrivileged]).toEqual([true, false, undefined]);
});

it('collects repeated flags', () => {
  expect(parseSandboxFlags(['--file', 'a.yaml', '--file', 'b.yaml']).file).toEqual(['a.yaml', 'b.yaml']);
});

it.each(['--leader-elect=no', '--workers=0', '--namespace=a,b', '--allowed-images=nginx', '--release=1999.1'])(
  'rejects %s',
  (argument) => {
    const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    try {
      expect(() => parseOperatorFlags([argument])).toThrow(argument.split('=')[0]);
      expect(write).toHaveBeenCalledWith(expect.stringMatching(/^Error: /));
    } finally {
      write.mockRestore();
    }
  },
);
