/** The program of the Ceph check, and the status messages for its results. */

import type { CheckFailure } from '../../resources/workloads/check-failure.ts';
import { pythonProgram } from '../../engine/asset.ts';

/** One pool or CephFS file system, and the Ceph user that must be able to write to it. */
interface CheckTarget {
  readonly user: string;
  readonly secretName: string;
  readonly pool?: string;
  readonly fileSystem?: string;
}

/** The input of the Ceph check. */
export interface CheckSettings {
  readonly fsid: string;
  readonly monitors: readonly string[];
  readonly targets: readonly CheckTarget[];
}

type Causes = Readonly<Record<string, (subject: CheckSettings & CheckTarget & { monitor: string }) => CheckFailure>>;

export const cephCheckScript = pythonProgram(import.meta.url, 'scripts/check_ceph.py');

/** Maps each code of `check_ceph.py` to a status. The index selects the target, or the monitor that does not resolve. */
const causes: Causes = {
  unreachable: ({ monitors }) => ({
    reason: 'CephUnreachable',
    isTransient: true,
    message: `No Ceph monitor responds at ${monitors.join(', ')}. Check spec.ceph.monitors, the quorum of the monitors and the network path from the Pods`,
  }),
  unresolvable: ({ monitor }) => ({
    reason: 'CephUnreachable',
    isTransient: true,
    message: `The name of the Ceph monitor ${monitor} does not resolve. Correct or remove it in spec.ceph.monitors`,
  }),
  keyRejected: ({ user, secretName }) => ({
    reason: 'CephKeyRejected',
    message: `Ceph rejects the key in Secret/${secretName} for the user client.${user}. Check that the user exists and has monitor capabilities, and store the output of 'ceph auth get-key client.${user}' in the Secret`,
  }),
  wrongCluster: ({ fsid }) => ({
    reason: 'CephClusterMismatch',
    message: `The Ceph monitors belong to a cluster whose FSID is not ${fsid}. Correct spec.ceph.fsid or spec.ceph.monitors`,
  }),
  notFound: ({ pool }) => ({
    reason: 'CephPoolNotFound',
    message: `The Ceph pool ${pool} does not exist. Create the pool, or correct its name in the spec`,
  }),
  noPermission: ({ user, pool }) => ({
    reason: 'CephPermissionDenied',
    message: `The Ceph user client.${user} cannot create an RBD image in the pool ${pool}. Add 'profile rbd pool=${pool}' to its OSD capabilities`,
  }),
  poolFull: ({ pool }) => ({
    reason: 'CephPoolFull',
    message: `The Ceph pool ${pool} is full. Raise its quota, or add capacity to the Ceph cluster`,
  }),
  failing: ({ pool }) => ({
    reason: 'CephPoolUnavailable',
    isTransient: true,
    message: `The Ceph monitors respond, but a write to the pool ${pool} fails. Check 'ceph status' and the network path from the Pods to the OSDs`,
  }),
  keyTypeUnsupported: ({ user, secretName }) => ({
    reason: 'CephKeyTypeUnsupported',
    message: `The key in Secret/${secretName} has the type aes256k, which the Ceph client in the image cannot read. Give client.${user} a key of the type aes and store it in the Secret, or use an image with a newer Ceph client`,
  }),
};

/** The causes for a target that is a file system. */
const fileSystemCauses: Causes = {
  ...causes,
  notFound: ({ fileSystem }) => ({
    reason: 'CephFileSystemNotFound',
    message: `The CephFS file system ${fileSystem} does not exist. Create it, or correct its name in the spec`,
  }),
  noPermission: ({ user, fileSystem }) => ({
    reason: 'CephPermissionDenied',
    message: `The Ceph user client.${user} cannot create a subvolume in the file system ${fileSystem}. Give it the capabilities mon 'allow r' and mgr 'allow rw'`,
  }),
  failing: ({ fileSystem }) => ({
    reason: 'CephFileSystemUnavailable',
    isTransient: true,
    message: `The Ceph monitors respond, but a write to the file system ${fileSystem} fails. Check 'ceph status' for an active MDS and an active manager, and the network path from the Pods to the managers`,
  }),
};

/** Returns the `problems` of a storage check whose input is `getSettings`. */
export function cephProblems<Spec>(getSettings: (spec: Spec) => CheckSettings) {
  const describe = (code: string) => (spec: Spec, index: number) => {
    const settings = getSettings(spec);
    const [target = settings.targets[0], monitor = ''] = [settings.targets[index], settings.monitors[index]];
    return (
      target &&
      (target.fileSystem === undefined ? causes : fileSystemCauses)[code]?.({ ...settings, ...target, monitor })
    );
  };
  return Object.fromEntries(Object.keys(causes).map((code) => [code, describe(code)]));
}
