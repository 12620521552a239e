// The tests need the Python environment with checkov.
import { mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { collectManagedResources } from './managed-resources.ts';
import { acceptedScanFindings } from './accepted-findings.ts';
import { runCheckov, runKubeScore, type ScanFinding } from './scanners.ts';

let findings: readonly ScanFinding[];

beforeAll(async () => {
  const managedFile = join(mkdtempSync(join(tmpdir(), 'scan-')), 'children.yaml');
  const objects = await collectManagedResources();
  writeFileSync(
    managedFile,
    objects.map((object) => stringify(object, { aliasDuplicateObjects: false })).join('---\n'),
  );
  const shipped = ['config', 'charts/openstack-operator/charts/crds/definitions'].flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.yaml') && !name.endsWith('kustomization.yaml'))
      .map((name) => join(folder, name)),
  );
  const all = await Promise.all([
    runKubeScore([managedFile, ...shipped]),
    runCheckov([managedFile, ...shipped, 'Dockerfile']),
  ]);
  findings = all.flat();
});

/**
 * Returns true if a scanner finding matches an entry of the accepted findings. `pattern` selects objects, where `Job/*`
 * matches every Job. `check` may be a check ID without its message.
 */
function matchesFinding(check: string, pattern: string, finding: ScanFinding): boolean {
  const { object } = finding;
  const matchesObject =
    pattern === '*' || pattern === object || (pattern.endsWith('/*') && object.startsWith(pattern.slice(0, -1)));
  return matchesObject && (finding.check === check || finding.check.startsWith(`${check}: `));
}

describe('scanner findings in config/, the CRDs, the Dockerfile and the managed resources of a control plane', () => {
  it('are all in the list of accepted findings', () => {
    const isAccepted = (finding: ScanFinding): boolean =>
      acceptedScanFindings.some(({ checks, objects }) =>
        checks.some((check) => objects.some((pattern) => matchesFinding(check, pattern, finding))),
      );
    const unexplained = findings.filter((finding) => !isAccepted(finding));
    expect(unexplained.map(({ check, object }) => `${object}: ${check}`)).toEqual([]);
  });

  it('still occur for every entry in the list of accepted findings', () => {
    const stale = acceptedScanFindings.flatMap(({ checks, objects }) =>
      checks.flatMap((check) =>
        objects
          .filter((pattern) => !findings.some((finding) => matchesFinding(check, pattern, finding)))
          .map((pattern) => `${check} of ${pattern}`),
      ),
    );
    expect(stale).toEqual([]);
  });
});
