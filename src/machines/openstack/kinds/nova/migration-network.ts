/** A separate network for the live and cold migration of instances (ADR 21). */

import * as z from 'zod';
import { canonicalIPAddress } from '../../../../kube/ip-address.ts';
import { asset, shellCommand } from '../../../engine/asset.ts';
import type { CachedPod } from '../../../engine/render-context.ts';
import { nodeNetworkContainerName } from '../../nodes/node-network-diagnosis.ts';
import type { HostMount, KollaInitContainer } from '../../pods/kolla-pod.ts';
import { celValidations } from '../../../resources/field-validation.ts';
import { defineResult, reportResultScript } from '../../../resources/pods/result.ts';

export const migrationCIDRField = z
  .string()
  .max(43)
  .meta(
    celValidations({
      rule: 'isCIDR(self)',
      message: 'migrationCIDR must be an IP address range in CIDR notation, such as 10.20.0.0/24',
    }),
  )
  .optional()
  .describe(
    'Network on which the nodes receive live and cold migrations, such as 10.20.0.0/24. Each node must have an address in this range, and all other compute nodes must be able to reach it. Defaults to the primary IP address of the node.',
  );

/**
 * The directory with this node's migration address, certificates and SSH keys. It is on the host, because QEMU
 * processes read it and keep running after the libvirt Pod is deleted.
 */
export const migrationMount: HostMount = { path: '/run/nova-migration' };

/** `migration_server.py` listens on the address in this file, in addition to the primary address of the node. */
const addressFile = `${migrationMount.path}/address`;

const selectAddressScript = reportResultScript + asset(import.meta.url, 'scripts/select_migration_address.sh');

/** Returns the init container of nova-compute that finds the address of the node on the migration network. */
export function migrationAddressContainer(image: string, migrationCIDR = ''): KollaInitContainer {
  return {
    name: nodeNetworkContainerName,
    image,
    script: selectAddressScript,
    env: { MIGRATION_CIDR: migrationCIDR, ADDRESS_FILE: addressFile },
    mounts: [migrationMount],
  };
}

/** Runs nova-compute with the options that tell other hosts where to send live and cold migrations. */
export const migrationAddressWrapper = shellCommand(
  `address=$(cat ${addressFile})
export OS_LIBVIRT__LIVE_MIGRATION_INBOUND_ADDR="$address" OS_LIBVIRT__MIGRATION_INBOUND_ADDR="$address"
exec "$@"`,
);

export const addressResult = defineResult({ address: z.string().regex(/^[0-9a-f.:]{2,45}$/) });

/** Returns the migration address that a nova-compute Pod has reported, in canonical form, or undefined if it has none. */
export function migrationAddressOf(pod: CachedPod): string | undefined {
  return canonicalIPAddress(addressResult.ofContainer(pod, nodeNetworkContainerName)?.params.address);
}
