import { mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { childrenOfACloud } from './children.ts';
import { explained } from './explained.ts';
import { checkov, kubeScore, type Finding } from './scanners.ts';

let findings: readonly Finding[];

beforeAll(async () => {
  const children = join(mkdtempSync(join(tmpdir(), 'scan-')), 'children.yaml');
  const objects = await childrenOfACloud();
  writeFileSync(children, objects.map((one) => stringify(one, { aliasDuplicateObjects: false })).join('---\n'));
  const shipped = ['config', 'crds'].flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.yaml') && !name.endsWith('kustomization.yaml'))
      .map((name) => join(folder, name)),
  );
  const all = await Promise.all([kubeScore([children, ...shipped]), checkov([children, ...shipped, 'Dockerfile'])]);
  findings = all.flat();
});

/** Whether a line of the list is about this finding: `Job/*` is every Job, and a check may be named by its beginning. */
function isAbout(check: string, pattern: string, finding: Finding): boolean {
  const { object } = finding;
  const isOf =
    pattern === '*' || pattern === object || (pattern.endsWith('/*') && object.startsWith(pattern.slice(0, -1)));
  return isOf && (finding.check === check || finding.check.startsWith(`${check}: `));
}

describe('what scanners find in config/, crds/, the Dockerfile and everything that is made for a cloud', () => {
  it('is mended, or explained in the list', () => {
    const isExplained = (finding: Finding): boolean =>
      explained.some(({ checks, of }) =>
        checks.some((check) => of.some((pattern) => isAbout(check, pattern, finding))),
      );
    const open = findings.filter((finding) => !isExplained(finding));
    expect(open.map(({ check, object }) => `${object}: ${check}`)).toEqual([]);
  });

  it('is still found where the list explains it', () => {
    const stale = explained.flatMap(({ checks, of }) =>
      checks.flatMap((check) =>
        of
          .filter((pattern) => !findings.some((finding) => isAbout(check, pattern, finding)))
          .map((pattern) => `${check} of ${pattern}`),
      ),
    );
    expect(stale).toEqual([]);
  });
});
