/** Runs the Python programs of Pods on this host, with only the files that a Pod would have. */
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll } from 'vitest';
import { pythonProgram } from '../../src/machines/engine/asset.ts';
import { listProgramFiles, programDirectory, type PythonProgram } from '../../src/machines/engine/programs.ts';
import { encodeModules, type StartupModule } from '../../src/machines/openstack/patches/load.ts';
import { withPrograms } from '../../src/machines/resources/pods/program-volume.ts';
import { listProjectedFiles, listUwsgiEnv } from './projected-files.ts';
import type { RenderedCloud } from './rendered-clouds.ts';

type Rewriter = (text: string) => string;

const volumes: string[] = [];
afterAll(() => {
  for (const volume of volumes.splice(0)) rmSync(volume, { recursive: true });
});

/**
 * Writes the programs of a Pod as the kubelet does: each top-level name is a link into a hidden directory. Returns a
 * function that applies `rewrite` and then points the paths of programs at these files.
 */
export function mountPrograms(
  template: Parameters<typeof listProjectedFiles>[0],
  rewrite: Rewriter = (text) => text,
): Rewriter {
  // Some tests hide /tmp, and some run as another user.
  const volume = mkdtempSync('/var/tmp/programs-');
  chmodSync(volume, 0o755);
  volumes.push(volume);
  const files = listProjectedFiles(template);
  for (const [path, text] of files) {
    mkdirSync(dirname(join(volume, '..2026_01_01', path)), { recursive: true });
    writeFileSync(join(volume, '..2026_01_01', path), rewrite(text), { mode: 0o444 });
  }
  symlinkSync('..2026_01_01', join(volume, '..data'));
  for (const name of new Set(files.keys().map((path) => path.replace(/\/.*/, ''))))
    symlinkSync(join('..data', name), join(volume, name));
  return (text) => rewrite(text).replaceAll(programDirectory, volume);
}

/** Like `mountPrograms`, for a container that has these words in its spec. */
export function mountNamedPrograms(words: readonly string[], rewrite?: Rewriter): Rewriter {
  const spec = { containers: [{ name: 'test', command: [...words] }] };
  return mountPrograms(withPrograms({ metadata: {}, spec }), rewrite);
}

/** Returns the command with the paths that its programs have on this host. */
export const hostCommand = (command: readonly string[], rewrite?: Rewriter): string[] =>
  command.map(mountNamedPrograms(command, rewrite));

export const hostProgram = (program: PythonProgram, rewrite?: Rewriter): string =>
  mountNamedPrograms([program], rewrite)(program);

/** Python source that makes the files importable. One process can use several volumes, which all have the package. */
const extendPath = `import sys
sys.path.insert(0, "${programDirectory}")
getattr(sys.modules.get("pods"), "__path__", []).insert(0, "${programDirectory}/pods")`;

/**
 * Returns Python source that runs a program with new copies of its modules. Prepend the source of fakes to it. `loaded`
 * are the modules that the program imports by name at run time.
 */
export function programSource(
  program: PythonProgram,
  rewrite?: Rewriter,
  loaded: readonly PythonProgram[] = [],
): string {
  const programs = [program, ...loaded];
  const modules = listProgramFiles(programs.join(' ')).map(({ path }) =>
    path.slice(0, -'.py'.length).replaceAll('/', '.'),
  );
  const source = `${extendPath}
for name in ${JSON.stringify(modules)}: sys.modules.pop(name, None)
import runpy; runpy.run_path("${program}", run_name="__main__")
`;
  return mountNamedPrograms(programs, rewrite)(source);
}

const loader = pythonProgram(import.meta.url, '../../src/pods/load_patch.py');

/** Returns Python source that loads patches and other modules. It also accepts a result of `encodeModules`. */
export function loaderSource(modules: readonly StartupModule[] | string): string {
  const json = typeof modules === 'string' ? modules : encodeModules(modules);
  const source = `${extendPath}\nimport pods.load_patch; pods.load_patch.load_modules(${JSON.stringify(json)})\n`;
  return mountNamedPrograms([loader, json])(source);
}

/** Returns Python source that loads what the API of a service loads before it accepts requests. */
export function findPreload({ pods }: RenderedCloud, service: string): string {
  const [, api] = pods.find(([name]) => new RegExp(`^Deployment/cloud-${service}-(api|server)$`).test(name)) ?? [];
  return loaderSource(listUwsgiEnv(api?.containers[0])['PRELOADED_MODULES'] ?? []);
}
