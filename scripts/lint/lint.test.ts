import { join } from 'node:path';
import { RuleTester } from 'oxlint/plugins-dev';
import { describe, it } from 'vitest';
import plugin from './plugin.ts';

RuleTester.describe = describe;
RuleTester.it = it;

const tester = new RuleTester();
const os = 'machines/openstack';
const toCase = ([file, code]: readonly [string, string]) => ({
  name: `${file}: ${code}`,
  filename: join(import.meta.dirname, '../../src', file),
  code,
});
const toCases = (cases: Record<'valid' | 'invalid', readonly (readonly [file: string, code: string])[]>) => ({
  valid: cases.valid.map(toCase),
  invalid: cases.invalid.map((each) => Object.assign(toCase(each), { errors: 1 })),
});

tester.run(
  'layers',
  plugin.rules.layers,
  toCases({
    valid: [
      ['runtime/a.ts', "import '../machines/engine/kind.ts'"],
      [`${os}/config/a.ts`, "import '../tls/ca.ts'"],
      [`${os}/kinds/almanac/a.ts`, "import '../../service/define-service.ts'"],
      [`${os}/kinds/control-plane/a.ts`, "import '../nova/index.ts'"],
      [`${os}/kinds/nova/a.ts`, "import '../cinder/client.ts'"],
    ],
    invalid: [
      ['runtime/a.ts', "await import('../tools/web/web.ts')"],
      ['machines/engine/a.ts', "export * from '../index.ts'"],
      ['machines/engine/a.ts', "import '../../kube/clock.ts'"],
      ['tools/cli/a.ts', `import '../../${os}/kinds/placement/index.ts'`],
      [`${os}/config/a.ts`, "import type { A } from '../service/policy.ts'"],
      [`${os}/tls/a.ts`, "export { a } from '../upgrade/releases.ts'"],
      [`${os}/service/a.ts`, "import '../unlisted/a.ts'"],
      [`${os}/kinds/nova/a.ts`, "import '../cinder/index.ts'"],
    ],
  }),
);

tester.run(
  'no-observe-wrapper',
  plugin.rules['no-observe-wrapper'],
  toCases({
    valid: [['a.ts', 'job({ id, gates })']],
    invalid: [
      ['a.ts', 'job.observe(scope)'],
      ['a.ts', 'const { observe: inner } = job'],
      ['a.ts', 'const wrapped = { ...job, observe }'],
      ['a.ts', 'const resource = { observe() {} }'],
    ],
  }),
);
