/** Renders the page of limits. Each value comes from a CRD or from the constant that enforces it. */
import type { V1JSONSchemaProps } from '@kubernetes/client-node';
import type { Wire } from '../src/kube/object.ts';
import type { KindDefinition } from '../src/machines/engine/kind.ts';
import { MAX_LISTED_NODES } from '../src/machines/engine/status/nodes.ts';
import { maxProblems } from '../src/machines/engine/status/problem.ts';
import { maxRevisionsLength } from '../src/machines/engine/status/run.ts';
import { maxSecretOptions } from '../src/machines/openstack/config/secret-options.ts';
import { maxNodeListLength } from '../src/machines/openstack/nodes/group-move.ts';
import { maxAffinityTerms } from '../src/machines/openstack/nodes/node-groups.ts';
import { maxCertificateAddresses } from '../src/machines/openstack/tls/certificate-secrets.ts';
import { maxObjectBytes, maxSecretKeys, maxSpecBytes } from '../src/runtime/cache/transform.ts';
import { maxChanges, maxDetailedChanges, maxRevisions, maxRuns } from '../src/runtime/history/retention.ts';
import { buildCrdSchema, defaultMaxNameLength } from '../src/tools/codegen/crd.ts';
import { maxCheckedReferences } from '../src/tools/codegen/secret-policy.ts';
import { bytesPerObject } from '../src/tools/plan/compact-objects.ts';
import { maxAliasGrowth, maxDepth, maxDocumentTokens, maxFileBytes } from '../src/tools/manifests/limits.ts';
import { maxRequestBytes, maxRequestObjects } from '../src/tools/plan/remote-request.ts';
import { maxConcurrentPerUser, maxQueuedPerUser } from '../src/tools/web/access/concurrency-limiter.ts';
import { defaultMaxBodyBytes } from '../src/tools/web/api/routes.ts';
import { maxYamlLength } from '../src/tools/web/pages/tabs/preview.ts';
import { copySize, maxPlanMs } from '../src/tools/web/preview.ts';
import { streamLimits } from '../src/tools/web/stream.ts';

type Schema = Wire<V1JSONSchemaProps>;
type Row = readonly string[];

const formatCount = (value: number): string => value.toLocaleString('en-US');
const formatSize = (bytes: number): string => (bytes < 2 ** 20 ? `${bytes / 1024} KiB` : `${bytes / 2 ** 20} MiB`);
const renderTable = (header: Row, rows: readonly Row[]): string =>
  [header, header.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
const limitHeader = ['Subject', 'Limit', 'Past the limit', 'Remedy'];

/** Returns the lists and maps below `path` whose entries the user chooses, with their limits. */
function listCollections(schema: Schema, path: string): [string, number][] {
  const { maxItems, maxProperties, properties = {} } = schema;
  const items = schema.items as Schema | undefined;
  const limit = items?.enum === undefined ? (maxItems ?? maxProperties) : undefined;
  const own: [string, number][] = limit === undefined || /\.(requests|limits)$/.test(path) ? [] : [[path, limit]];
  return [
    ...own,
    ...Object.entries(properties).flatMap(([name, field]) => listCollections(field, `${path}.${name}`)),
    ...(items === undefined ? [] : listCollections(items, `${path}[]`)),
  ];
}

/** Returns one row for each limit. A field that recurs with the same limit has only its shortest path. */
function renderCollections(kinds: readonly KindDefinition[]): string {
  const all = kinds.flatMap((kind) => listCollections(buildCrdSchema(kind).properties?.['spec'] ?? {}, ''));
  const groups = [...Map.groupBy(all, ([, limit]) => limit)].toSorted(([a], [b]) => b - a);
  const rows = groups.map(([limit, fields]): Row => {
    const paths = [...new Set(fields.map(([path]) => path))];
    const shortest = paths.filter((path) => !paths.some((other) => other !== path && path.endsWith(other)));
    return [
      formatCount(limit),
      shortest
        .toSorted()
        .map((path) => `\`${path.slice(1)}\``)
        .join(', '),
    ];
  });
  return renderTable(['Entries', 'Fields'], rows);
}

function renderNameLengths(kinds: readonly KindDefinition[]): string {
  const groups = Map.groupBy(kinds, ({ declaration }) => declaration.maxNameLength ?? defaultMaxNameLength);
  const rows = [...groups].map(([limit, group]) => [String(limit), group.map(({ type }) => type.kind).join(', ')]);
  return renderTable(['Characters', 'Kinds'], rows);
}

const objectLimits: readonly Row[] = [
  [
    'Spec of a custom resource, as JSON with its defaults',
    formatSize(maxSpecBytes),
    '`InvalidSpec` names the largest field. The last accepted spec stays in effect.',
    'Remove entries, or [split the inventory](../configure/inventory.md#split-an-inventory).',
  ],
  [
    'Manifest for a client-side `kubectl apply`',
    '256 KiB (Kubernetes)',
    'The API server reports `metadata.annotations: Too long`.',
    'Use `kubectl apply --server-side`, or `ServerSideApply=true` in Argo CD.',
  ],
  [
    'Configuration files of a service, with those of all node groups',
    '1 MiB (Kubernetes)',
    'The API server rejects the Secret. The Pods keep their files.',
    'Shorten `extraConfig` or `policyOverrides`.',
  ],
  [
    'Other object that the operator manages',
    formatSize(maxObjectBytes),
    '`TooLarge`. The operator stops updating the object.',
    'Remove the added data, such as long annotations.',
  ],
  ['Keys of a Secret', formatCount(maxSecretKeys), 'Further keys can count as missing.', 'Use a separate Secret.'],
  [
    'Values that the `extraConfig` of a service reads from Secrets',
    formatCount(maxSecretOptions),
    '`ExtraConfigInvalid`',
    'Remove entries.',
  ],
  [
    'Secret references that one edit adds, unless you can read all Secrets',
    formatCount(maxCheckedReferences),
    'The admission policy rejects the edit.',
    'Split the edit.',
  ],
];

const nodeLimits: readonly Row[] = [
  [
    'Node affinity terms of the node group `default`',
    formatCount(maxAffinityTerms),
    '`InvalidSpec`',
    'Use the same label keys in all groups.',
  ],
  [
    'Host names of the nodes that leave a node group in one edit',
    formatSize(maxNodeListLength),
    'The change is [held](../concepts/held-changes.md).',
    'Move the nodes in several edits.',
  ],
  [
    'Node addresses in the migration certificates',
    formatCount(maxCertificateAddresses),
    'Migrations to the other addresses fail.',
    'Use another control plane.',
  ],
];

const recordLimits: readonly Row[] = [
  ['`status.problems`', formatCount(maxProblems)],
  ['Node names in a list of the status', formatCount(MAX_LISTED_NODES)],
  ['Changes and incidents in the history', `${maxRuns} of each, or fewer if they are long`],
  ['Edits in one run', `${maxChanges}, and the changed fields of ${maxDetailedChanges}`],
  [
    'Revisions',
    `${maxRevisions}. Of a large spec, the last two that fit into ${formatSize(maxRevisionsLength)} when compressed. A child resource keeps one.`,
  ],
  ['Result of a Job', '4 KiB (Kubernetes). The log of the Job has the rest.'],
];

const toolLimits: readonly Row[] = [
  ['One [manifest file](manifest-files.md)', formatSize(maxFileBytes), 'The error names the file.', 'Split the file.'],
  [
    'One YAML document',
    `${formatCount(maxDocumentTokens)} tokens, about 8 per line`,
    'The error names the line.',
    'Split the List into documents, or use JSON.',
  ],
  [
    'Data that YAML aliases add to a file',
    `${maxAliasGrowth} times its size, and ${formatSize(maxFileBytes)}`,
    'The error names the line.',
    'Write the values in full.',
  ],
  [
    'Nesting of a manifest or a request body',
    `${maxDepth} levels`,
    'The error names the line. HTTP 400.',
    'Correct the input.',
  ],
  [
    'Objects for `plan --remote`',
    `${formatSize(maxRequestBytes)} and ${maxRequestObjects} objects`,
    'The plugin reports an error.',
    'Omit other manifests, or omit `--remote`.',
  ],
  [
    `Objects in the copy for a preview or \`plan --remote\`. A compute node has 11, and each ${formatSize(bytesPerObject)} of content counts as another one.`,
    `${copySize.objectsPerMiB} for each MiB of the operator's memory limit above ${copySize.baseMiB} MiB, from ${formatCount(copySize.minObjects)} to ${formatCount(copySize.maxObjects)}. The default limit fits about 1,500 compute nodes.`,
    'The operator refuses the plan. HTTP 422.',
    'Raise the Helm value `memory.limit`, or run `kubectl openstack plan`.',
  ],
  [
    'Time for a preview or `plan --remote`',
    `${maxPlanMs / 60_000} minutes`,
    'The operator stops the plan.',
    'Run `kubectl openstack plan`.',
  ],
  [
    'Text in the Preview form',
    `${formatCount(maxYamlLength)} characters`,
    'The form reports an error.',
    'Enter only the fields to change.',
  ],
  ['Other request body of the HTTP API', formatSize(defaultMaxBodyBytes), 'HTTP 413', 'Use `plan --remote`.'],
  [
    'HTTP requests of one user',
    `${maxConcurrentPerUser} in progress and ${maxQueuedPerUser} queued`,
    'HTTP 429',
    'Retry later.',
  ],
  [
    'Streams of the web UI',
    `${streamLimits.maxClientsPerUser} per user and ${streamLimits.maxClients} in total`,
    'HTTP 503',
    'Close browser tabs.',
  ],
];

/** Returns the page in Markdown. */
export function renderLimitReference(kinds: readonly KindDefinition[]): string {
  const isInventory = ({ type }: KindDefinition): boolean => type.kind === 'OpenStackInventory';
  const text = [
    '# Limits',
    '<!-- Generated by `npm run generate` from scripts/limit-reference.ts. Do not edit. -->',
    'The limits fit a cloud with 1,000 compute nodes. For the CPU and memory of the operator, see [Size a cloud](../installation/sizing.md).',
    '## Lists and maps',
    'The API server rejects a longer list with `Too many: … must have at most … items`, and keeps the previous spec. The [CRD reference](crds.md) has the maximum length of each string and the range of each number.',
    '### Inventory',
    'These limits apply to one OpenStackInventory. For more entries, [split the inventory](../configure/inventory.md#split-an-inventory). For more members of a project, assign the role to a group.',
    renderCollections(kinds.filter(isInventory)),
    '### Other custom resources',
    'A limit also applies to the same field in a section of the control plane. To select more nodes than `values` can name, give them a common label.',
    renderCollections(kinds.filter((kind) => !isInventory(kind))),
    '## Names',
    'The API server rejects a longer `metadata.name`, because the names of the managed objects have suffixes.',
    renderNameLengths(kinds),
    '## Object sizes',
    renderTable(limitHeader, objectLimits),
    '## Nodes',
    renderTable(limitHeader, nodeLimits),
    '## Status and history',
    'These limits only shorten the report. The history drops its oldest entries first, so keep your manifests in version control.',
    renderTable(['Subject', 'Limit'], recordLimits),
    '## Plugin, web UI and HTTP API',
    renderTable(limitHeader, toolLimits),
  ];
  return `${text.join('\n\n')}\n`;
}
