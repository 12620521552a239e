/** Simulates the Jobs that run `archive.py`. The storage is in memory, and a backup has keys but no dump. */

import { createCipheriv, createPublicKey, hkdfSync, publicEncrypt, randomBytes } from 'node:crypto';
import type { KubeObject } from '../../../kube/object.ts';
import { recordAt, recordsAt } from '../json.ts';
import { type PodBehavior, passWith } from './behavior.ts';

/** The value of `$BACKUP`. */
interface BackupRequest {
  readonly id: string;
  readonly controlPlane: string;
  readonly writer: string;
  readonly series: string;
  readonly createdAt: string;
  readonly releases: Readonly<Record<string, string>>;
  readonly keep?: number;
}

interface StoredBackup {
  readonly manifest: BackupRequest & { readonly format: 2; readonly dumpBytes: number; readonly hmacSHA256: string };
  readonly publicKey: string;
  /** The encrypted key file, in base64. */
  readonly keys: string;
  isVerified: boolean;
}

/** Maps a bucket or a PVC to its backups by ID, oldest first. */
export type StoredBackups = Map<string, Map<string, StoredBackup>>;

interface Call {
  readonly request: BackupRequest;
  readonly backups: Map<string, StoredBackup>;
  /** Returns the data of each Secret that is mounted below a path, by the name of its directory. */
  readonly readSecrets: (path: string) => Record<string, Record<string, string>>;
}

const dumpBytes = 250_000;
const fail = (log: string): PodBehavior => ({ exitCode: 1, log });
const listVerified = ({ backups, request }: Call): StoredBackup[] =>
  [...backups.values()].filter((each) => each.isVerified && each.manifest.controlPlane === request.controlPlane);

const commands: Readonly<Record<string, (call: Call) => PodBehavior>> = {
  upload: ({ request, backups, readSecrets }) => {
    const publicKey = toPublicKey(readSecrets('/etc/backup/')['encryption']?.['public.pem']);
    if (publicKey === undefined) return fail('public.pem must be an RSA public key with 2048 to 4096 bits.');
    if (backups.get(request.id)?.isVerified === true) return {};
    const keys = encryptKeyFile(readSecrets('/etc/keys/'), publicKey);
    backups.set(request.id, {
      manifest: { ...request, format: 2, dumpBytes, hmacSHA256: 'simulated' },
      publicKey,
      keys,
      isVerified: false,
    });
    return {};
  },
  verify: ({ request, backups }) => {
    const backup = backups.get(request.id);
    if (backup === undefined) return fail(`The backup is incomplete, because ${request.id} is missing.`);
    backup.isVerified = true;
    return passWith({ sizeBytes: dumpBytes, releases: backup.manifest.releases });
  },
  prune: (call) => {
    const own = call.backups.get(call.request.id)?.manifest;
    const series = listVerified(call).filter(
      ({ manifest }) => manifest.writer === own?.writer && manifest.series === own.series,
    );
    for (const backup of series.slice(0, -(call.request.keep ?? Infinity)))
      if (backup !== series.findLast(({ publicKey }) => publicKey === backup.publicKey))
        call.backups.delete(backup.manifest.id);
    return {};
  },
  delete: ({ request, backups }) => {
    backups.delete(request.id);
    return {};
  },
  // The sandbox serves the termination message as the log.
  list: (call) => ({
    terminationMessage: listVerified(call)
      .map(({ manifest }) => `${JSON.stringify(manifest)}\n`)
      .join(''),
  }),
  check: (call) => {
    const { id, controlPlane } = call.request;
    const backup = listVerified(call).find(({ manifest }) => manifest.id === id);
    if (backup === undefined)
      return fail(`The storage has no verified backup ${id} of a control plane named ${controlPlane}.`);
    if (toPublicKey(call.readSecrets('/etc/backup/')['encryption']?.['private.pem']) !== backup.publicKey)
      return fail(`Backup ${id} was encrypted for another key. Store the matching key as private.pem.`);
    const { createdAt, writer, releases } = backup.manifest;
    return passWith({ id, releases, keys: backup.keys, createdAt, writer });
  },
};

/** Returns the URL of the folder in `$STORAGE`. The credentials and the order of the fields do not affect it. */
function identifyBucket(storage = '{}'): string {
  const { endpoint, bucket, prefix } = JSON.parse(storage) as Record<string, string | undefined>;
  return [endpoint, bucket, prefix].join('/');
}

/** The backups of one simulated cluster. */
export class BackupStorageSimulator {
  #locations: StoredBackups = new Map();

  snapshot(): StoredBackups {
    return structuredClone(this.#locations);
  }

  restore(snapshot: StoredBackups): void {
    this.#locations = structuredClone(snapshot);
  }

  /** Runs the Pod's command, and returns its result. Returns undefined if the Pod does not run `archive.py`. */
  run(pod: KubeObject, getSecret: (name: string) => KubeObject | undefined): PodBehavior | undefined {
    const [main = {}] = recordsAt(pod, 'spec', 'containers');
    const env = Object.fromEntries(recordsAt(main, 'env').map(({ name, value }) => [name, value])) as Record<
      string,
      string
    >;
    const name = String(main['name']);
    if (env['BACKUP'] === undefined || !Object.hasOwn(commands, name)) return undefined;
    const volumes = recordsAt(pod, 'spec', 'volumes');
    const claim = volumes.map((volume) => recordAt(volume, 'persistentVolumeClaim')['claimName']).find(Boolean);
    const location = claim ? `${pod.metadata.namespace}/${claim as string}` : identifyBucket(env['STORAGE']);
    const backups = this.#locations.get(location) ?? new Map<string, StoredBackup>();
    this.#locations.set(location, backups);
    const mounts = [main, ...recordsAt(pod, 'spec', 'initContainers')].flatMap((each) =>
      recordsAt(each, 'volumeMounts'),
    );
    const readSecrets = (path: string) =>
      Object.fromEntries(
        mounts
          .filter(({ mountPath }) => String(mountPath).startsWith(path))
          .map((mount) => {
            const volume = volumes.find((each) => each['name'] === mount['name']);
            const data = Object.entries(recordAt(getSecret(String(recordAt(volume, 'secret')['secretName'])), 'data'));
            const decoded = Object.fromEntries(data.map(([key, value]) => [key, atob(String(value))]));
            return [String(mount['mountPath']).slice(path.length), decoded];
          }),
      );
    return commands[name]?.({ request: JSON.parse(env['BACKUP']) as BackupRequest, backups, readSecrets });
  }
}

/** Returns the public key of a public or private RSA key, or undefined for any other text. */
function toPublicKey(pem = ''): string | undefined {
  try {
    const key = createPublicKey(pem);
    return key.asymmetricKeyType === 'rsa' ? key.export({ type: 'spki', format: 'pem' }) : undefined;
  } catch {
    return undefined;
  }
}

/** Returns a key file in base64. Its header has no valid MAC, which only the real `check` command verifies. */
export function encryptKeyFile(secrets: object, publicKey: string): string {
  const [fileKey, salt] = [randomBytes(16), randomBytes(16)];
  const oaepLabel = Buffer.from('age-encryption.org/v1/ssh-rsa');
  const wrappedKey = publicEncrypt({ key: publicKey, oaepHash: 'sha256', oaepLabel }, fileKey).toString('base64');
  const header = Buffer.from(`age-encryption.org/v1\n-> ssh-rsa tag\n${wrappedKey}\n--- mac\n`);
  const payloadKey = Buffer.from(hkdfSync('sha256', fileKey, salt, 'payload', 32));
  const cipher = createCipheriv('chacha20-poly1305', payloadKey, Buffer.concat([Buffer.alloc(11), Buffer.of(1)]), {
    authTagLength: 16,
  });
  const payload = [cipher.update(JSON.stringify({ secrets })), cipher.final(), cipher.getAuthTag()];
  return Buffer.concat([header, salt, ...payload]).toString('base64');
}
