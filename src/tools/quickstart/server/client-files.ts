/** The directory with the manifest, which belongs in Git, and the credentials, which do not. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectFile } from '../../../entry/distribution.ts';
import { renderCloudsYaml } from '../../cli/commands/clouds-yaml.ts';
import { readText } from '../../manifests/files.ts';
import { hasKvm, listUsedRanges, selectFloatingRange } from './host.ts';
import type { Credentials } from '../../cli/openstack-api.ts';

/** Writes the sample with the values of this server, unless the directory has a manifest. Returns its path. */
export function ensureManifest(directory: string, address: string): string {
  const file = join(directory, 'manifest.yaml');
  if (existsSync(file)) return file;
  const text = readText(projectFile('samples/controlplane-one-server.yaml'))
    .replace('192.0.2.10', address)
    .replace('virtType: kvm', `virtType: ${hasKvm() ? 'kvm' : 'qemu'}`)
    .replaceAll('172.30.0.0/24', selectFloatingRange(listUsedRanges()));
  mkdirSync(directory, { recursive: true });
  writeFileSync(file, text);
  return file;
}

/** Returns the subdirectory for credentials, which only the user can read and which Git ignores. */
function ensurePrivateDirectory(directory: string): string {
  const path = join(directory, 'private');
  mkdirSync(path, { recursive: true, mode: 0o700 });
  writeFileSync(join(path, '.gitignore'), '*\n');
  return path;
}

/** Returns the path of `clouds.yaml`. */
export function saveCloudsYaml(directory: string, name: string, cloud: { auth: Credentials }, ca: string): string {
  const path = ensurePrivateDirectory(directory);
  const [cacert, file] = [join(path, 'ca.crt'), join(path, 'clouds.yaml')];
  writeFileSync(cacert, ca);
  rmSync(file, { force: true });
  writeFileSync(file, renderCloudsYaml(name, { ...cloud, cacert }), { mode: 0o600 });
  return file;
}

export function ensureSshKey(directory: string): { keyFile: string; publicKey: string } {
  const keyFile = join(ensurePrivateDirectory(directory), 'id_ecdsa');
  // Unlike Ed25519, ECDSA also works with images in FIPS mode.
  if (!existsSync(keyFile))
    execFileSync('ssh-keygen', ['-q', '-t', 'ecdsa', '-N', '', '-C', 'quickstart', '-f', keyFile]);
  return { keyFile, publicKey: readFileSync(`${keyFile}.pub`, 'utf8').trim() };
}
