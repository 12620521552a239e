/**
 * Writes `src/sandbox/http/body/protobuf-fields.ts` from the Go types of Kubernetes: `node scripts/protobuf.ts [MODULES]`, where
 * the modules are those that `cluster/build.sh` has fetched. To be run when the sandbox serves another built-in kind.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { Builtin } from '../src/kube/object.ts';

const modules = process.argv[2] ?? join(homedir(), 'go', 'pkg', 'mod', 'k8s.io');
const PLACE = 'src/sandbox/http/body/protobuf-fields.ts';

/** A Go package of types: what its structs and names stand for, and which packages it calls by which name. */
interface Package {
  readonly path: string;
  readonly structs: ReadonlyMap<string, string>;
  readonly names: ReadonlyMap<string, string>;
  readonly imports: ReadonlyMap<string, string>;
}

const packages = new Map<string, Package>();

function packageAt(path: string): Package {
  const known = packages.get(path);
  if (known !== undefined) return known;
  const [, module = '', inside = ''] = /^k8s\.io\/([^/]+)\/(.*)$/.exec(path) ?? [];
  const text = readFileSync(join(modules, newest(module), inside, 'types.go'), 'utf8');
  const found = {
    path,
    structs: new Map(
      [...text.matchAll(/^type (\w+) struct \{\n(.*?)^\}/gms)].map(([, name = '', body = '']) => [name, body]),
    ),
    names: new Map(
      [...text.matchAll(/^type (\w+) (?!struct|interface)(\S+)/gm)].map(([, name = '', of = '']) => [name, of]),
    ),
    imports: new Map(
      [...text.matchAll(/^\t(?:(\w+) )?"(k8s\.io\/[^"]+)"/gm)].map(([, as, from = '']) => [
        as ?? from.slice(from.lastIndexOf('/') + 1),
        from,
      ]),
    ),
  };
  packages.set(path, found);
  return found;
}

function newest(module: string): string {
  const versions = readdirSync(modules).filter((name) => name.startsWith(`${module}@v`));
  const [last] = versions.sort((a, b) => b.localeCompare(a, 'en', { numeric: true }));
  if (last === undefined) throw new Error(`${modules} has no ${module}; cluster/build.sh fetches it`);
  return last;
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
/** Messages whose JSON is no object: the decoder knows them. */
const OWN = new Set(['Time', 'MicroTime', 'Duration', 'Quantity', 'IntOrString', 'RawExtension', 'FieldsV1']);

const lines = new Map<string, string>();

/** The type as the table names it; the messages in it are added. */
function typeOf(go: string, from: Package): string {
  const scalar = SCALARS[go];
  if (scalar !== undefined) return scalar;
  if (go.startsWith('*')) return `*${typeOf(go.slice(1), from)}`;
  if (go.startsWith('[]')) return `[]${typeOf(go.slice(2), from)}`;
  const values = /^map\[[\w.]+\](.*)$/.exec(go)?.[1];
  if (values !== undefined) return `{}${typeOf(values, from)}`;
  const [name = '', alias] = go.split('.').reverse();
  if (OWN.has(name)) return name;
  const home = alias === undefined ? from : packageAt(from.imports.get(alias) ?? `the import of ${go} in ${from.path}`);
  const other = home.names.get(name);
  return other === undefined ? messageOf(name, home) : typeOf(other, home);
}

function messageOf(name: string, home: Package): string {
  const group = /^k8s\.io\/api\/(\w+)\//.exec(home.path)?.[1];
  const full = group === undefined || group === 'core' ? name : `${group}.${name}`;
  if (lines.has(full)) return full;
  lines.set(full, '');
  const body = home.structs.get(name);
  if (body === undefined) throw new Error(`${home.path} has no struct ${name}`);
  const fields = [...body.matchAll(/^\t(?:\w+ +)?(\S+) +`json:"(\w*)[^"]*".*protobuf:"\w+,(\d+),/gm)];
  const said = fields.map(([, go = '', json = '', number = '']) => `${json}=${number}:${typeOf(go, home)}`);
  lines.set(full, [full, ...said].join(' '));
  return full;
}

const GROUPS: Readonly<Record<string, string>> = { '': 'core' };
// What is in a CustomResourceDefinition has JSON of its own everywhere, and clients send it as such.
for (const { group, version, kind } of Object.values(Builtin).filter(
  (type) => type.kind !== 'CustomResourceDefinition',
)) {
  messageOf(kind, packageAt(`k8s.io/api/${GROUPS[group] ?? group.split('.')[0]}/${version}`));
}
messageOf('Event', packageAt('k8s.io/api/core/v1'));
messageOf('Scale', packageAt('k8s.io/api/autoscaling/v1'));
messageOf('DeleteOptions', packageAt('k8s.io/apimachinery/pkg/apis/meta/v1'));

const table = [...lines.values()].sort().join('\n');
writeFileSync(
  PLACE,
  `/**
 * The messages of built-in kinds: each with its fields as name=number:type. \`*\` may be left out, \`[]\` is a list, \`{}\` a map by
 * text; a field without a name adds its own fields to the object. Written by scripts/protobuf.ts from ${newest('api')}.
 */
export const PROTOBUF_FIELDS = \`
${table}
\`;
`,
);
console.log(`${PLACE}: ${lines.size} messages`);
