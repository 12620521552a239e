import { expect, it } from 'vitest';
import { kinds } from '../../machines/index.ts';
import { renderCrdReference } from './crd-reference.ts';

const page = renderCrdReference(kinds);

function findRow(heading: string, path: string): string | undefined {
  const section = page.split(/^#+ /m).find((text) => text.startsWith(`${heading}\n`));
  return section?.split('\n').find((line) => line.split('|')[1]?.includes(`\`${path}\``));
}

it.each([
  ['Common spec fields', 'tolerations[].effect', '`NoSchedule`'],
  ['Placement spec', 'tolerations', '(#common-spec-fields)'],
  ['Placement status', 'conditions', '(#common-status-fields)'],
  ['OpenStackControlPlane spec', 'keystone.ldap', '(#keystone-spec)'],
  // These fields differ from those of other kinds only in a bound or in a child.
  ['MariaDB spec', 'replicas', '(0 to 5)'],
  ['Placement spec', 'extraConfig[].file', '`placement.conf`'],
])('the table "%s" lists %s with %s', (heading, path, text) => {
  expect(findRow(heading, path)).toContain(text);
});

it('describes a shared type once', () => {
  expect(page.split('`PreferNoSchedule`')).toHaveLength(2);
});
