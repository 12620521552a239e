/**
 * Generates `src/tools/sandbox/http/body/protobuf-fields.ts` from the Kubernetes Go types. Run it after you add a built-in
 * kind to the sandbox.
 *
 * Usage: `node scripts/protobuf.ts [MODULES]`, where MODULES is the directory of the k8s.io modules that
 * `cluster/build.sh` downloads.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { Builtin } from '../src/kube/object.ts';

const modulesDir = process.argv[2] ?? join(homedir(), 'go', 'pkg', 'mod', 'k8s.io');
const OUTPUT_PATH = 'src/tools/sandbox/http/body/protobuf-fields.ts';

/** The parsed `types.go` of a Go package: its struct bodies, named types and import aliases. */
interface GoPackage {
  readonly path: string;
  readonly structs: ReadonlyMap<string, string>;
  readonly aliases: ReadonlyMap<string, string>;
  readonly imports: ReadonlyMap<string, string>;
}

const packageCache = new Map<string, GoPackage>();

function loadGoPackage(path: string): GoPackage {
  const cached = packageCache.get(path);
  if (cached !== undefined) return cached;
  const [, module = '', subpath = ''] = /^k8s\.io\/([^/]+)\/(.*)$/.exec(path) ?? [];
  const text = readFileSync(join(modulesDir, newestModuleDir(module), subpath, 'types.go'), 'utf8');
  const parsed = {
    path,
    structs: new Map(
      [...text.matchAll(/^type (\w+) struct \{\n(.*?)^\}/gms)].map(([, name = '', body = '']) => [name, body]),
    ),
    aliases: new Map(
      [...text.matchAll(/^type (\w+) (?!struct|interface)(\S+)/gm)].map(([, name = '', underlyingType = '']) => [
        name,
        underlyingType,
      ]),
    ),
    imports: new Map(
      [...text.matchAll(/^\t(?:(\w+) )?"(k8s\.io\/[^"]+)"/gm)].map(([, importAlias, from = '']) => [
        importAlias ?? from.slice(from.lastIndexOf('/') + 1),
        from,
      ]),
    ),
  };
  packageCache.set(path, parsed);
  return parsed;
}

function newestModuleDir(module: string): string {
  const versions = readdirSync(modulesDir).filter((name) => name.startsWith(`${module}@v`));
  const [latest] = versions.sort((a, b) => b.localeCompare(a, 'en', { numeric: true }));
  if (latest === undefined) throw new Error(`${modulesDir} has no ${module}; cluster/build.sh fetches it`);
  return latest;
}

const SCALARS: Readonly<Record<string, string>> = {
  string: 'string',
  bool: 'bool',
  int32: 'int',
  int64: 'int',
  '[]byte': 'bytes',
  'types.UID': 'string',
  'types.NodeName': 'string',
};
/**
 * The protobuf message types that have a custom JSON encoding. The sandbox's protobuf decoder handles them as special
 * cases.
 */
const CUSTOM_JSON_MESSAGES = new Set([
  'Time',
  'MicroTime',
  'Duration',
  'Quantity',
  'IntOrString',
  'RawExtension',
  'FieldsV1',
]);

const messageLines = new Map<string, string>();

/**
 * Converts a Go field type to the type notation of the generated protobuf-fields.ts. Also registers the protobuf
 * messages that the type refers to.
 */
function resolveFieldType(goType: string, from: GoPackage): string {
  const scalar = SCALARS[goType];
  if (scalar !== undefined) return scalar;
  if (goType.startsWith('*')) return `*${resolveFieldType(goType.slice(1), from)}`;
  if (goType.startsWith('[]')) return `[]${resolveFieldType(goType.slice(2), from)}`;
  const valueType = /^map\[[\w.]+\](.*)$/.exec(goType)?.[1];
  if (valueType !== undefined) return `{}${resolveFieldType(valueType, from)}`;
  const [name = '', alias] = goType.split('.').reverse();
  if (CUSTOM_JSON_MESSAGES.has(name)) return name;
  const goPackage =
    alias === undefined ? from : loadGoPackage(from.imports.get(alias) ?? `the import of ${goType} in ${from.path}`);
  const underlyingType = goPackage.aliases.get(name);
  return underlyingType === undefined ? registerMessage(name, goPackage) : resolveFieldType(underlyingType, goPackage);
}

function registerMessage(name: string, goPackage: GoPackage): string {
  const group = /^k8s\.io\/api\/(\w+)\//.exec(goPackage.path)?.[1];
  const qualifiedName = group === undefined || group === 'core' ? name : `${group}.${name}`;
  if (messageLines.has(qualifiedName)) return qualifiedName;
  messageLines.set(qualifiedName, '');
  const body = goPackage.structs.get(name);
  if (body === undefined) throw new Error(`${goPackage.path} has no struct ${name}`);
  const fields = [...body.matchAll(/^\t(?:\w+ +)?(\S+) +`json:"(\w*)[^"]*".*protobuf:"\w+,(\d+),/gm)];
  const fieldEntries = fields.map(
    ([, goType = '', json = '', number = '']) => `${json}=${number}:${resolveFieldType(goType, goPackage)}`,
  );
  messageLines.set(qualifiedName, [qualifiedName, ...fieldEntries].join(' '));
  return qualifiedName;
}

const GROUPS: Readonly<Record<string, string>> = { '': 'core' };
// CustomResourceDefinition is skipped, because many of its fields have a custom JSON encoding and clients send it as
// JSON.
for (const { group, version, kind } of Object.values(Builtin).filter(
  (type) => type.kind !== 'CustomResourceDefinition',
)) {
  registerMessage(kind, loadGoPackage(`k8s.io/api/${GROUPS[group] ?? group.split('.')[0]}/${version}`));
}
registerMessage('Event', loadGoPackage('k8s.io/api/core/v1'));
registerMessage('Scale', loadGoPackage('k8s.io/api/autoscaling/v1'));
registerMessage('DeleteOptions', loadGoPackage('k8s.io/apimachinery/pkg/apis/meta/v1'));

const table = [...messageLines.values()].sort().join('\n');
writeFileSync(
  OUTPUT_PATH,
  `/**
 * Protobuf messages of the built-in kinds, with fields as name=number:type. \`*\` is optional, \`[]\` is a list and \`{}\` is a map with
 * string keys. An unnamed field is inlined into its parent. Generated by scripts/protobuf.ts from ${newestModuleDir('api')}.
 */
export const PROTOBUF_FIELDS = \`
${table}
\`;
`,
);
console.log(`${OUTPUT_PATH}: ${messageLines.size} messages`);
