import { editSpecCommand, type Runbook } from '../../engine/status/runbook-entry.ts';

const docsPage = 'configure/inventory.md#fix-a-failed-entry';
const commands = [
  'kubectl openstack logs -n $NS $RESOURCE',
  editSpecCommand,
  'kubectl openstack retry -n $NS $RESOURCE',
];

/** Troubleshooting advice for an OpenStackInventory. */
export const inventoryRunbook: Runbook = {
  EntryRejected: {
    requiresUserAction: true,
    description:
      'An entry of the inventory cannot be applied, for example because of a wrong checksum or an immutable property. The other entries are applied. Correct the entry that the message names. If you fix the cause in OpenStack instead, request a retry.',
    commands,
    docsPage,
  },
  EntryFailed: {
    description:
      'A download or an API request for an entry of the inventory has failed. The other entries are applied, and the operator keeps retrying. A download from a private address or from a port other than 80 and 443 needs your own egress rule.',
    commands,
    docsPage,
  },
  RoleNotAllowed: {
    requiresUserAction: true,
    description:
      'The inventory assigns a role that the operator may not grant. The other entries are applied. Remove the role, or add it to the operator flag `--allowed-roles`. The roles `admin` and `service` apply to the whole cloud.',
    commands: [editSpecCommand],
    docsPage: 'configure/inventory.md#allow-more-roles',
  },
};
