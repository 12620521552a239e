import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { withRelaxedPythonGc } from '../../src/machines/openstack/pods/service-container.ts';
import { runSubprocess } from './subprocess.ts';
import { hostCommand } from '../support/programs.ts';

const python = process.env['TEST_PYTHON'] ?? '';

it('relaxed garbage collection preserves the arguments, output and exit code, and still collects cycles', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'values-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const manage = join(folder, 'some-manage');
  writeFileSync(
    manage,
    `import gc, sys
for _ in range(500_000):
    circle = []
    circle.append(circle)
print(__name__, *sys.argv, gc.get_threshold()[0], len(gc.get_objects()) < 100_000, end="")
sys.exit(3)
`,
  );
  const [, ...args] = withRelaxedPythonGc([manage, 'db', 'sync']);
  expect(await runSubprocess([python, ...hostCommand(args)], '')).toEqual({
    code: 3,
    stdout: `__main__ ${manage} db sync 50000 True`,
    stderr: '',
  });
});
