/** The entry point of the sandbox, which `npm start` runs. It is not part of the production bundle. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { parse, parseAllDocuments } from 'yaml';
import type { KubeObject } from '../kube/object.ts';
import { kinds } from '../machines/index.ts';
import { operatorConfigFromFlags, reportFatalError } from './flags.ts';
import { parseSandboxFlags, type SandboxFlags } from './sandbox-flags.ts';
import { faultDescriptions } from '../tools/sandbox/faults/fault-spec.ts';
import { createWorkbench } from '../tools/playground/workbench.ts';
import { tuneForShortRun } from '../runtime/system.ts';
import { runSandbox } from '../testing/run-sandbox.ts';

const namespace = 'openstack';
const samplesDir = join(import.meta.dirname, '../../samples');

tuneForShortRun();
try {
  const flags = parseSandboxFlags(process.argv.slice(2));
  if (flags.fault?.includes('help') === true) printFaultHelp();
  else process.exitCode = await runInSandbox(flags);
} catch (error) {
  process.exitCode = reportFatalError(error);
}

function runInSandbox(flags: SandboxFlags): Promise<number> {
  const bin = join(import.meta.dirname, '../../bin');
  const hasPlugin = existsSync(join(bin, 'kubectl-openstack'));
  return runSandbox({
    ...flags,
    kinds,
    namespace,
    manifests: readManifests((flags.file ?? [samplesDir]).flatMap(listManifestFiles)),
    settings: operatorConfigFromFlags(flags),
    commands: hasPlugin ? [`export PATH="${bin}:$PATH"`, `kubectl openstack status -n ${namespace}`] : [],
    createExtension: createWorkbench,
  });
}

function printFaultHelp(): void {
  for (const [name, description] of Object.entries(faultDescriptions))
    process.stdout.write(`${name.padEnd(20)} ${description}\n`);
}

/**
 * Expands a path to manifest files. A directory expands to the resources in its kustomization.yaml. Without that file,
 * it expands to all of its YAML files.
 */
function listManifestFiles(path: string): string[] {
  if (!existsSync(path)) throw new Error(`--file: ${path} does not exist (working directory: ${process.cwd()})`);
  if (!statSync(path).isDirectory()) return [path];
  const kustomizationPath = join(path, 'kustomization.yaml');
  if (!existsSync(kustomizationPath)) {
    const names = readdirSync(path).filter((name) => /\.ya?ml$/.test(name));
    return names.sort().map((name) => join(path, name));
  }
  const {
    apiVersion: _,
    kind: __,
    resources = [],
    ...unsupportedFields
  } = parse(readFileSync(kustomizationPath, 'utf8')) as Kustomization;
  const [unsupportedField] = Object.keys(unsupportedFields);
  if (unsupportedField !== undefined)
    throw new Error(
      `${kustomizationPath}: the sandbox does not support the Kustomize field '${unsupportedField}'. Use only 'resources'`,
    );
  return resources.flatMap((resource) => listManifestFiles(join(path, resource)));
}

interface Kustomization {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly resources?: readonly string[];
}

function readManifests(files: readonly string[]): KubeObject[] {
  return files.flatMap((file) =>
    parseAllDocuments(readFileSync(file, 'utf8'), { logLevel: 'error' }).flatMap((document) => {
      const [parseError] = document.errors;
      if (parseError !== undefined) throw new Error(`${file}: ${parseError.message}`);
      const object: unknown = document.toJS({ maxAliasCount: 100 });
      if (object === null) return [];
      const { kind, items, metadata } = object as Partial<KubeObject> & { items?: readonly KubeObject[] };
      if (kind !== 'List' && (kind === undefined || metadata?.name === undefined))
        throw new Error(
          `${file}: not a Kubernetes manifest. Each object must have apiVersion, kind and metadata.name. See samples/ for examples`,
        );
      return kind === 'List' ? (items ?? []) : [object as KubeObject];
    }),
  );
}
