/** The chart's objects, with an operator that needs no registry: ConfigMaps hold its bundle for the Node.js image. */
import { hash } from 'node:crypto';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { constants, zstdCompressSync } from 'node:zlib';
import { projectRoot } from '../../../entry/distribution.ts';
import { type Deployment, type KubeObject } from '../../../kube/object.ts';
import { defaultOperatorNamespace, quickstartLabel } from '../../cli/openstack-installation.ts';
import { readOperatorManifests } from '../installation.ts';
import { splitOperatorFlags } from '../session.ts';

export const defaultNodeImage = 'docker.io/library/node:26-trixie-slim';

export interface OperatorOptions {
  readonly operatorFlags?: string;
  readonly nodeImage?: string;
}

/** The annotation of the Deployment that keeps the `OperatorOptions` for the next run. */
export const optionsAnnotation = `${quickstartLabel}-options`;

/** A ConfigMap holds 1 MiB, and the request has the data in Base64. */
const partBytes = 768 * 1024;

/** Checks the parts against the digest in its first argument, unpacks them, and runs the operator. */
const loader = `
const fs = require('node:fs');
const parts = fs.readdirSync('/bundle/parts').filter((name) => name.startsWith('part-')).sort();
const archive = Buffer.concat(parts.map((name) => fs.readFileSync('/bundle/parts/' + name)));
if (require('node:crypto').hash('sha256', archive) !== process.argv[1])
  throw new Error('The ConfigMaps do not contain the expected bundle. Run the quickstart again.');
for (const [name, text] of Object.entries(JSON.parse(require('node:zlib').zstdDecompressSync(archive)))) {
  fs.mkdirSync(require('node:path').dirname('/bundle/app/' + name), { recursive: true });
  fs.writeFileSync('/bundle/app/' + name, text);
}
import('/bundle/app/operator.js');`;

function packBundle(): Buffer {
  const cwd = join(projectRoot, 'dist');
  const names = globSync(['{operator,bundle,plan}.js', '{lib,generated}/*'], { cwd }).toSorted();
  const files = Object.fromEntries(names.map((name) => [name, readFileSync(join(cwd, name), 'utf8')]));
  // The code cache is valid only for the Node.js binary that wrote it.
  const json = JSON.stringify({ ...files, 'bundle.cache': '' });
  return zstdCompressSync(json, { params: { [constants.ZSTD_c_compressionLevel]: 12 } });
}

/** Returns the objects in creation order. The Deployment is last, so that no operator runs without the policies. */
export function buildOperatorObjects(options: OperatorOptions, archive: Buffer = packBundle()): KubeObject[] {
  const { operatorFlags = '', nodeImage = defaultNodeImage } = options;
  const fixed = ['--context', '--namespace', '--operator-namespace', '--leader-elect', '--http-', '--web-'];
  const { args, parsed } = splitOperatorFlags(operatorFlags, fixed);
  const allowedImages = [...new Set([parsed.imagePrefix, ...(parsed.allowedImages ?? [])])].join(',');
  const digest = hash('sha256', archive);
  const parts = Array.from({ length: Math.ceil(archive.length / partBytes) }, (_, index) => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { namespace: defaultOperatorNamespace, name: `operator-bundle-${index}` },
    binaryData: { [`part-${index}`]: archive.toString('base64', index * partBytes, (index + 1) * partBytes) },
  }));

  const objects = readOperatorManifests();
  const deployment = objects.find(({ kind }) => kind === 'Deployment') as Deployment;
  const others = objects.filter((object) => object !== deployment);
  for (const object of others) {
    const { data, spec }: KubeObject & AllowedImages = object;
    if (data?.images !== undefined) data.images = allowedImages;
    for (const variable of spec?.variables ?? [])
      if (variable.name === 'list') variable.expression = `'${allowedImages}'`;
  }
  deployment.metadata.annotations = { [optionsAnnotation]: JSON.stringify(options) };
  deployment.spec!.replicas = 1;
  // The node may have no room for a second Pod.
  deployment.spec!.strategy = { rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } };
  const pod = deployment.spec!.template.spec!;
  const container = pod.containers[0]!;
  // Helm replaces `image` and `args` when it takes over, but keeps the fields that the chart lacks. The loader is
  // therefore not in `command`, and the Pod can start without the ConfigMaps.
  const flags = [...args, ...(container.args ?? []), '--allow-privileged'];
  container.image = nodeImage;
  container.args = ['node', '--max-semi-space-size=4', '--eval', loader, '--', digest, ...flags];
  // All services start at once on this server. With the chart's request, the operator could not renew its Lease then.
  container.resources!.requests!['cpu'] = '150m';
  container.env?.push({ name: 'MALLOC_ARENA_MAX', value: '1' });
  container.volumeMounts = ['parts', 'app'].map((name) => ({ name: `bundle-${name}`, mountPath: `/bundle/${name}` }));
  const sources = parts.map(({ metadata: { name } }) => ({ configMap: { name, optional: true } }));
  pod.volumes = [
    { name: 'bundle-parts', projected: { sources } },
    { name: 'bundle-app', emptyDir: {} },
  ];
  return [...others, ...parts, deployment];
}

/** Where the ConfigMap and the admission policy list the allowed images. */
interface AllowedImages {
  data?: { images?: string };
  spec?: { variables?: { name: string; expression: string }[] };
}
