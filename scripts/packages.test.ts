import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { mentioning } from '../test/support/messages.ts';
import { findPackagePolicyViolations } from './packages.ts';

const { packages } = JSON.parse(readFileSync('package-lock.json', 'utf8')) as { packages: Record<string, object> };
const deniedScripts = { esbuild: false };

describe('package policy', () => {
  it('rejects unapproved licenses, and development-only licenses in runtime dependencies', () => {
    expect(findPackagePolicyViolations(packages, deniedScripts)).toEqual([]);
    const added = {
      'node_modules/tool-a': { license: 'AGPL-3.0-only', dev: true },
      'node_modules/b/node_modules/nested-c': { license: 'MPL-2.0' },
      'node_modules/unlicensed-d': {},
    };
    expect(findPackagePolicyViolations({ ...packages, ...added }, deniedScripts)).toEqual([
      mentioning('tool-a', 'AGPL-3.0-only'),
      mentioning('nested-c', 'MPL-2.0'),
      expect.stringContaining('unlicensed-d'),
    ]);
  });

  it('rejects install scripts that are not reviewed or not denied', () => {
    const added = { 'node_modules/scripted': { license: 'MIT', hasInstallScript: true } };
    expect(findPackagePolicyViolations({ ...packages, ...added }, { ...deniedScripts, scripted: false })).toEqual([
      expect.stringMatching(/^(?!.*install-scripts deny).*scripted/),
    ]);
    expect(findPackagePolicyViolations(packages, {})).toEqual([
      expect.stringContaining('npm install-scripts deny esbuild'),
    ]);
  });
});
