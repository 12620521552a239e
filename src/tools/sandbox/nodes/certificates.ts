import type { KubeObject } from '../../../kube/object.ts';
import { type JsonObject, recordAt, recordsAt } from '../json.ts';

/** A certificate that the program of a container has read from a mounted Secret. */
export interface LoadedCertificate {
  readonly secret: string;
  readonly key: string;
  readonly pem: string;
  /** True if the program reads the file again after a change. */
  readonly isReloaded: boolean;
}

/** How long a container tries to reload a certificate before it restarts. */
export const reloadTimeoutMs = 600_000;

/** The containers that reload their certificates without the variable `TLS_LISTENERS`. */
const selfReloadingContainers = /^(northd|ovn-controller|nova-ssh|.*novncproxy)$/;

/** Returns the current content of each `tls.crt` that a container mounts. */
export function readMountedCertificates(
  pod: KubeObject,
  container: JsonObject,
  getSecret: (name: string) => KubeObject | undefined,
): LoadedCertificate[] {
  const volumes = recordsAt(pod, 'spec', 'volumes');
  return recordsAt(container, 'volumeMounts').flatMap(({ name, mountPath, subPath }) => {
    const volume = volumes.find((each) => each['name'] === name);
    const secret = recordAt(volume, 'secret')['secretName'];
    if (typeof secret !== 'string') return [];
    const keys = subPath === undefined ? recordsAt(volume, 'secret', 'items').map(({ key }) => key) : [subPath];
    // The kubelet never updates a `subPath` mount.
    const isReloaded = subPath === undefined && isReloadedDirectory(container, String(mountPath));
    return Object.entries(recordAt(getSecret(secret), 'data'))
      .filter(([key]) => key.endsWith('tls.crt') && (keys.length === 0 || keys.includes(key)))
      .map(([key, value]) => ({ secret, key, pem: Buffer.from(String(value), 'base64').toString(), isReloaded }));
  });
}

function isReloadedDirectory(container: JsonObject, path: string): boolean {
  // `kolla_start` copies the files of its directory only once.
  if (selfReloadingContainers.test(String(container['name']))) return path !== '/var/lib/kolla/config_files';
  const listeners = recordsAt(container, 'env').find(({ name }) => name === 'TLS_LISTENERS')?.['value'];
  return typeof listeners === 'string' && `${listeners} `.includes(`:${path} `);
}
