import { execFileSync, spawn } from 'node:child_process';
import { chmodSync, cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { toolPath } from '../../support/tools.ts';
import { readClusterInfo, waitFor } from './kubectl.ts';

const registry = '127.0.0.1:5005';

/**
 * Text replacements that let a test run the documented commands. They substitute a local, unauthenticated registry and
 * a temporary `bin` directory. They also skip the confirmation prompt.
 */
const substitutions = (bin: string): readonly (readonly [string, string])[] => [
  ['skopeo login registry.site && helm registry login registry.site', 'true'],
  ['registry.site', registry],
  ['/usr/local/bin/', bin],
  ['teardown -A', 'teardown -A --yes'],
];

/**
 * Returns wrapper scripts by command name. They stand in for documented commands that are missing or installed
 * elsewhere on this host. The Helm wrapper adds `--plain-http`, because the test registry has no TLS.
 */
const wrapperScripts = (): Readonly<Record<string, string>> => ({
  kubectl: `exec ${join(readClusterInfo().bin, 'kubectl')} "$@"`,
  helm: `case $1 in install | upgrade) set -- "$@" --plain-http;; esac; exec ${toolPath('helm')} "$@"`,
  sudo: 'exec "$@"',
});

interface DocumentedCommand {
  /** The heading of the section that contains the command. */
  readonly heading: string;
  readonly text: string;
}

/** Returns the commands in the fenced `sh` blocks of a page. Continuation lines are joined, and comments are skipped. */
export function readDocumentedCommands(page: string): DocumentedCommand[] {
  const commands: DocumentedCommand[] = [];
  let heading = '';
  let language: string | undefined;
  for (const line of readFileSync(page, 'utf8')
    .replaceAll(/\\\n\s*/g, '')
    .split('\n')) {
    const text = line.trim();
    if (text.startsWith('```')) language = language === undefined ? text.slice(3) : undefined;
    else if (language === undefined) heading = /^#+ (.*)/.exec(line)?.[1] ?? heading;
    else if (language === 'sh' && text !== '' && !text.startsWith('#')) commands.push({ heading, text });
  }
  return commands;
}

/** Returns the commands under the given headings, in that order. Throws if a heading has no commands. */
export function commandsUnderHeadings(page: string, ...headings: readonly string[]): string[] {
  const lines = readDocumentedCommands(page);
  return headings.flatMap((wantedHeading) => {
    const commands = lines.filter(({ heading }) => heading === wantedHeading).map(({ text }) => text);
    if (commands.length === 0) throw new Error(`${page} has no commands under the heading "${wantedHeading}"`);
    return commands;
  });
}

/** Returns the commands in the fenced `console` blocks of a page, each with its lines of output except for `…`. */
export function readDocumentedSession(page: string): { command: string; lines: string[] }[] {
  const text = readFileSync(page, 'utf8').replaceAll(/\\\n\s*/g, '');
  const blocks = text.match(/(?<=```console\n)[^`]+/g) ?? [];
  return blocks
    .flatMap((block) => block.split(/^ *\$ /m).slice(1))
    .map((entry) => {
      const [command = '', ...lines] = entry.trim().split(/\n */);
      return { command, lines: lines.filter((line) => line !== '…') };
    });
}

/** The documented commands that build the operator, install it with Helm, and install the kubectl plugin. */
export const helmInstallCommands = (): string[] =>
  commandsUnderHeadings(
    'docs/installation/install.md',
    'Build and push the image and chart',
    'Install with Helm',
    'Install the kubectl plugin',
    'Verify the installation',
  );

/** A shell that runs documented commands as a new user would. It works in a fresh copy of the repository. */
export interface DocsShell {
  /** The copy of the repository, in which the commands run. */
  readonly checkout: string;
  /** Runs a command in bash and resolves to its output. Rejects unless the exit code is 0 or in `allowedExitCodes`. */
  readonly run: (line: string, ...allowedExitCodes: readonly number[]) => Promise<string>;
  readonly close: () => void;
}

/**
 * Copies the repository to a temporary directory and starts a local image registry. Call `close` to remove both.
 *
 * @param wrappers Shell scripts that provide further commands, by command name.
 * @param tree The source tree that provides the samples.
 */
export async function createDocsShell(wrappers: Readonly<Record<string, string>> = {}, tree = '.'): Promise<DocsShell> {
  const home = mkdtempSync(join(tmpdir(), 'reader-'));
  const bin = join(home, 'bin');
  const checkout = join(home, 'openstack-operator');
  for (const folder of [bin, checkout]) mkdirSync(folder);
  for (const [name, script] of Object.entries({ ...wrapperScripts(), ...wrappers })) {
    writeFileSync(join(bin, name), `#!/bin/sh\n${script}\n`);
    chmodSync(join(bin, name), 0o755);
  }
  const copy = `git ls-files -z --cached --others --exclude-standard | xargs -0 cp --parents -Pt "${checkout}"`;
  execFileSync('bash', ['-c', copy]);
  cpSync(join(tree, 'samples'), join(checkout, 'samples'), { recursive: true });
  const registryProcess = spawn(toolPath('registry'), ['serve', 'test/e2e/support/registry.yml'], {
    env: {
      ...process.env,
      REGISTRY_STORAGE_FILESYSTEM_ROOTDIRECTORY: join(home, 'registry'),
      REGISTRY_HTTP_ADDR: registry,
    },
    stdio: 'ignore',
  });
  await waitFor('the registry to respond', 20, () =>
    fetch(`http://${registry}/v2/`).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  const env = {
    ...process.env,
    PATH: [bin, process.env['PATH']].join(delimiter),
    KUBECONFIG: readClusterInfo().kubeconfig,
    // Build the image without the Dockerfile, which pulls its base image from Docker Hub. The test must not depend on
    // Docker Hub.
    BUILDER: 'none',
  };
  return {
    checkout,
    run: async (line, ...allowedExitCodes) => {
      const command = substitutions(bin).reduce((text, [from, to]) => text.replaceAll(from, to), line);
      console.log(`$ ${command}`);
      const child = spawn('bash', ['-c', `exec 2>&1; ${command}`], {
        cwd: checkout,
        env,
        stdio: ['ignore', 'pipe', 'inherit'],
      });
      let output = '';
      for await (const chunk of child.stdout) output += String(chunk);
      const code = child.exitCode ?? (await new Promise<number>((resolve) => child.once('exit', resolve)));
      if (code !== 0 && !allowedExitCodes.includes(code))
        throw new Error(`${command}\nexited with code ${code}: ${output}`);
      return output;
    },
    close: () => {
      registryProcess.kill();
      rmSync(home, { recursive: true, force: true });
    },
  };
}
