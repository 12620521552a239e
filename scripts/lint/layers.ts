/** Which source file may import which (ADR 7). The map in ARCHITECTURE.md shows the same layers. */

/**
 * The parts of `src`, and the other parts that each may import. A name is the last segment of a folder's path, such as
 * `engine` for `src/machines/engine`.
 */
const imports: Readonly<Record<string, string>> = {
  kube: '',
  engine: 'kube',
  resources: 'kube engine',
  openstack: 'kube engine resources',
  // `src/machines/index.ts`, the list of all kinds
  machines: 'engine openstack',
  effects: 'kube engine',
  runtime: 'kube engine resources effects diagnosis manifests',
  codegen: 'kube engine',
  diagnosis: 'kube engine',
  markup: '',
  diagram: 'kube engine diagnosis markup',
  manifests: 'kube',
  sandbox: 'kube manifests',
  plan: 'kube engine effects runtime codegen diagnosis sandbox manifests',
  web: 'kube engine runtime diagnosis markup diagram plan manifests',
  cli: 'kube engine resources openstack runtime diagnosis diagram plan manifests',
  quickstart: 'kube engine openstack machines runtime codegen diagnosis manifests cli',
  playground: 'kube engine openstack diagnosis markup diagram sandbox plan web manifests',
  library: 'kube engine resources effects runtime codegen plan web cli manifests',
  testing: 'kube engine resources effects runtime diagnosis markup diagram sandbox plan web manifests',
  'index.ts': 'kube engine resources runtime codegen library',
  entry: 'kube engine openstack machines runtime sandbox plan web cli quickstart playground testing manifests',
};

/** The layers of `src/machines/openstack`, from the bottom. A folder may import only the rows before its own. */
const openStackLayers = [
  ['patches', 'runbook', 'tls', 'upgrade', 'restore-state.ts', 'legacy-results.ts'],
  ['pods'],
  ['config'],
  ['operator.ts'],
  ['clients', 'clustering', 'nodes'],
  ['database'],
  ['credentials'],
  ['service'],
  ['ceph', 'monitor'],
  ['backup', 'inventory'],
  ['kinds'],
];

/** The files of other kinds that a kind may import. The control plane and the list of services may import all. */
const importsBetweenKinds: Readonly<Record<string, readonly string[]>> = {
  horizon: ['keystone/oidc-spec.ts', 'services.ts'],
  neutron: ['designate/client.ts', 'ovn/node-agents.ts'],
  nova: [
    'cinder/client.ts',
    'neutron/client.ts',
    'neutron/metadata-agent.ts',
    'ovn/node-agents.ts',
    'placement/client.ts',
  ],
  octavia: ['neutron/ovn-sync.ts'],
};

/** Returns why the file `from` must not import the file `to`, or undefined if it may. Both are relative to `src`. */
export function explainForbiddenImport(from: string, to: string): string | undefined {
  const [source, target] = [locate(from), locate(to)];
  if (from.startsWith('machines/') && /^kube\/(client|clock|virtual-clock)\.ts$/.test(to))
    return 'src/machines is pure, so it must not import the API client or a clock';
  if (source.part === 'cli' && target.folder === 'kinds') return 'cli must not import a single kind';
  // The `plan` command and the quickstart parse the flags of the operator.
  if (['cli', 'quickstart'].includes(source.part) && to === 'entry/flags.ts') return undefined;
  // The quickstart and the workbench start other programs of the project.
  if (['quickstart', 'playground'].includes(source.part) && to === 'entry/distribution.ts') return undefined;
  if (source.part !== target.part)
    return imports[source.part]?.split(' ').includes(target.part) === true
      ? undefined
      : `${source.part} must not import ${target.part}`;
  if (source.folder !== target.folder) {
    const layerOf = (folder = ''): number => openStackLayers.findIndex((layer) => layer.includes(folder));
    const isBelow = layerOf(target.folder) >= 0 && layerOf(target.folder) < layerOf(source.folder);
    return isBelow ? undefined : `${target.folder} is not in a layer below ${source.folder}`;
  }
  const { kind = '' } = source;
  if (source.kind === target.kind || ['control-plane', 'services'].includes(kind)) return undefined;
  const isListed = importsBetweenKinds[kind]?.some((file) => to.endsWith(`/kinds/${file}`)) === true;
  return isListed ? undefined : `The kind ${kind} must not import this file of the kind ${target.kind}`;
}

/** Returns the part of `src` that contains a file. For OpenStack, also returns its folder and its kind. */
function locate(path: string): { part: string; folder?: string | undefined; kind?: string | undefined } {
  const [part = '', folder, kind] = path.replace(/^(machines|tools)\/(?=[^/]+\/)/, '').split('/');
  if (part !== 'openstack') return { part };
  return { part, folder, kind: folder === 'kinds' ? kind?.replace(/\.ts$/, '') : undefined };
}
