import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { runContainerdCli } from './cluster.ts';

/** Adds the image `name` to the node. It is `base` with one more file, at an absolute path. */
export function deriveImage(base: string, name: string, path: string, text: string): void {
  const root = mkdtempSync(join(tmpdir(), 'image-'));
  const write = (file: string, data: string | Buffer): void => {
    mkdirSync(dirname(join(root, file)), { recursive: true });
    writeFileSync(join(root, file), data);
  };
  const addBlob = (data: Buffer) => {
    const hash = createHash('sha256').update(data).digest('hex');
    write(`archive/blobs/sha256/${hash}`, data);
    return { digest: `sha256:${hash}`, size: data.length };
  };
  const addJson = (value: object) => addBlob(Buffer.from(JSON.stringify(value)));
  const readJson = (digest = '') => JSON.parse(runContainerdCli('content', 'get', digest));

  write(`layer${path}`, text);
  const layer = addBlob(execFileSync('tar', ['-C', join(root, 'layer'), '-c', path.slice(1)]));
  const manifest = readJson(/sha256:\w+/.exec(runContainerdCli('images', 'list', `name==${base}`))?.[0]);
  const config = readJson(manifest.config.digest);
  config.rootfs.diff_ids.push(layer.digest);
  manifest.layers.push({ ...manifest.layers[0], ...layer });
  Object.assign(manifest.config, addJson({ ...config, history: undefined }));
  const entry = {
    mediaType: manifest.mediaType,
    ...addJson(manifest),
    annotations: { 'io.containerd.image.name': name },
  };
  // The archive omits the layers that the node already has.
  write('archive/index.json', JSON.stringify({ schemaVersion: 2, manifests: [entry] }));
  write('archive/oci-layout', JSON.stringify({ imageLayoutVersion: '1.0.0' }));
  execFileSync('tar', ['-C', join(root, 'archive'), '-cf', join(root, 'image.tar'), '.']);
  runContainerdCli('images', 'import', join(root, 'image.tar'));
  rmSync(root, { recursive: true });
}
