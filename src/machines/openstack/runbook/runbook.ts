import {
  describeObjectCommand,
  describeResourceCommand,
  editSpecCommand,
  logsCommand,
  type Runbook,
} from '../../engine/status/runbook-entry.ts';
import { backupRunbook } from './backup-runbook.ts';
import { inventoryRunbook } from './inventory-runbook.ts';
import { databaseRunbook } from './database-runbook.ts';
import { identityRunbook } from './identity-runbook.ts';
import { monitorRunbook } from './monitor-runbook.ts';
import { storageRunbook } from './storage-runbook.ts';

const retryJobCommand = 'kubectl openstack retry -n $NS $RESOURCE';

/** Troubleshooting advice for OpenStack. With the common advice, it covers every reason that a user can act on. */
export const runbook: Runbook = {
  ...storageRunbook,
  ...backupRunbook,
  ...databaseRunbook,
  ...identityRunbook,
  ...monitorRunbook,
  ...inventoryRunbook,
  NodePodStuckTerminating: {
    requiresUserAction: true,
    description:
      'An old Pod is stuck in Terminating and blocks a DaemonSet rollout on its node. If the node is Ready, check the finalizers of the Pod and the kubelet log. If the node is permanently lost, evacuate its instances and delete the Node.',
    commands: ['kubectl get nodes', describeObjectCommand],
    docsPage: 'operate/node-maintenance.md',
  },
  NodeUnreachable: {
    requiresUserAction: true,
    description:
      'A node is unreachable. Rollouts skip the node, and its Pods are updated when it returns. If the node stays down, power it off and add the taint `node.kubernetes.io/out-of-service`, or run `kubectl openstack evacuate`. To remove the node permanently, delete the Node object.',
    commands: ['kubectl get nodes'],
    docsPage: 'operate/node-maintenance.md',
  },
  ResourceAlarm: {
    requiresUserAction: true,
    description:
      'A RabbitMQ member is short of memory or disk space. All members block their publishers, so the services cannot send messages. Raise the memory limit or `storage.size` of RabbitMQ, or purge the queues that have no consumers.',
    commands: ['kubectl -n $NS exec $OBJECT -- rabbitmq-diagnostics status', editSpecCommand],
    docsPage: 'configure/tuning.md',
  },
  ExtraConfigInvalid: {
    requiresUserAction: true,
    description:
      'A value in the `extraConfig` of a service or a node group is invalid for the release of the service. The condition message names the option and the valid values. The Pods keep their previous configuration, and the operator postpones other changes to them. Correct or remove the entry.',
    commands: [logsCommand, editSpecCommand],
    docsPage: 'configure/openstack-configuration.md',
  },
  InsecureOptions: {
    description:
      'An option in `extraConfig` turns off a security check. The operator applies the option. Remove it as soon as you no longer need it.',
    commands: [editSpecCommand],
    docsPage: 'secure/defaults.md',
  },
  OverrideInvalid: {
    requiresUserAction: true,
    description:
      'A target in `overrides` does not exist, or cannot have a setting of its entry. A running resource keeps its previous spec. Correct the target that the message names.',
    commands: [editSpecCommand],
    docsPage: 'configure/overrides.md',
  },
  OverrideUnused: {
    description:
      'A target in `overrides` names a workload or a container that the current spec does not run. Correct or remove the target.',
    commands: [editSpecCommand],
    docsPage: 'configure/overrides.md',
  },
  EnvNotAllowed: {
    requiresUserAction: true,
    description:
      'An entry of `overrides` sets a variable that is not allowed. Remove it, or add its name to the Helm value `clouds.allowedEnv`.',
    commands: [editSpecCommand],
    docsPage: 'configure/overrides.md',
  },
  ConfigMapNotFound: {
    requiresUserAction: true,
    description: 'A ConfigMap that `overrides` mounts does not exist. Create it, or remove it from `files`.',
    commands: ['kubectl -n $NS get configmaps'],
    docsPage: 'configure/overrides.md',
  },
  UnknownOptions: {
    description:
      'The image of the service does not declare an option in `extraConfig`. The operator applies the option, but the service probably ignores it. Correct the name or the section. You can ignore the warning if a plugin reads the option.',
    commands: [editSpecCommand],
    docsPage: 'configure/openstack-configuration.md',
  },
  PatchesSkipped: {
    description:
      'The image of the service does not match an optional runtime patch, so the service runs without it. Read the effect in the entry of the patch. If you cannot accept it, return to the previous image.',
    commands: [editSpecCommand],
    docsPage: 'reference/runtime-patches.md',
  },
  PatchesDisabled: {
    description:
      'The service runs without the runtime patches in `disabledPatches`. Remove each entry that you no longer need.',
    commands: [editSpecCommand],
    docsPage: 'reference/runtime-patches.md',
  },
  PolicyInvalid: {
    requiresUserAction: true,
    description:
      'A rule in `policyOverrides` is invalid for the release of the service. The condition message names the rule and the problem. The Pods keep their previous policy, and the operator postpones other changes to them. Correct or remove the rule.',
    commands: [logsCommand, editSpecCommand],
    docsPage: 'configure/policy.md',
  },
  HousekeepingFailed: {
    description:
      'The Job that purges deleted database rows has failed. The service keeps working, and the operator retries the Job. The condition message names the Job and the cause. Check the log of the Job.',
    commands: ['kubectl -n $NS logs -l app.kubernetes.io/component=housekeeping --prefix --tail=50'],
    docsPage: 'operate/housekeeping.md',
  },
  NodeGroupOverlap: {
    requiresUserAction: true,
    description:
      'The selectors of two node groups match the same node. The node keeps the settings of the group that reached it first, and the Pod of the other group stays Pending. Change a selector in `spec.nodeGroups`, or change the labels of the node.',
    commands: ['kubectl get nodes --show-labels', editSpecCommand],
    docsPage: 'configure/node-groups.md',
  },
  NodeNetworkInvalid: {
    requiresUserAction: true,
    description:
      'A node cannot use a network mapping, the tunnel interface or the `migrationCIDR` of its node group. The condition message names the node and the cause. Open vSwitch keeps its previous settings. With a wrong `migrationCIDR`, nova-compute does not start on the node, and its instances keep running. Correct `spec.nodeGroups` or the interface. The node retries at least every five minutes.',
    commands: [editSpecCommand],
    docsPage: 'configure/provider-networks.md',
  },
  HostLocalNetworkShared: {
    requiresUserAction: true,
    description:
      'A host-local network exists inside one node, but several nodes or node groups map it. The ovn-controller Pods of these groups keep their settings, and a node that joins the group gets no Pod. Put the mapping in one group that selects one node. For several gateways, replace `hostLocal` with an `interface`.',
    commands: [editSpecCommand],
    docsPage: 'configure/provider-networks.md',
  },
  NodesUnknown: {
    description:
      'The operator has not listed the Nodes yet, so it cannot select the node of a host-local network. Existing Pods keep running. If this persists, check that the operator has RBAC permission to list and watch Nodes.',
    commands: ['kubectl apply -f config/namespaced/reader.yaml'],
    docsPage: 'installation/namespace-scoped.md',
  },
  NodeLinkFault: {
    requiresUserAction: true,
    description:
      'A node cannot forward traffic, because an uplink or its tunnel interface has no carrier or too small an MTU. The condition message names the node, the interface and the cause. Repair the link, raise the MTU of the interface, or correct `spec.nodeGroups` or the MTU in `spec.neutron`. The node becomes ready within seconds of a repair.',
    commands: [editSpecCommand],
    docsPage: 'configure/provider-networks.md',
  },
  NoGatewayNodes: {
    requiresUserAction: true,
    description:
      'No node is an OVN gateway chassis, so routers and floating IPs carry no external traffic. Add a node group with the role `gateway` and a network mapping, and check that its selector matches a network node.',
    commands: ['kubectl get nodes --show-labels', editSpecCommand],
    docsPage: 'configure/provider-networks.md',
  },
  DrainBlocked: {
    requiresUserAction: true,
    description:
      'The drain of a compute node is waiting for an instance that cannot be migrated. The condition message names the instance and the cause. Free capacity on another node, or stop the instance so that the operator cold-migrates it. To cancel the drain, uncordon the node. Reboot the only compute node without a drain.',
    commands: ['openstack server event list INSTANCE', 'kubectl uncordon NODE'],
    docsPage: 'operate/node-maintenance.md',
  },
  DrainGuardMissing: {
    requiresUserAction: true,
    description:
      'A compute node has fewer than two ready `drain-guard` Pods, so `kubectl drain` may finish while the node still has instances. Find out why the Pods do not start. Common causes are a ResourceQuota and a taint that `spec.tolerations` does not name. The Pods cannot start on a cordoned node, so check that such a node has no instances before you reboot it.',
    commands: ['kubectl -n $NS get deployments,pods -l app.kubernetes.io/name=nova', 'kubectl -n $NS get events'],
    docsPage: 'operate/node-maintenance.md',
  },
  RecoveryInProgress: {
    description:
      'A compute node is out of service, and its instances are down until the operator has started them on other nodes. No action is required. The log of the Job shows the progress.',
    commands: ['kubectl -n $NS logs -l app.kubernetes.io/component=instance-recovery --tail=-1'],
    docsPage: 'operate/recover-instances.md',
  },
  RecoveryUnconfirmed: {
    requiresUserAction: true,
    description:
      'A compute node is out of service, and some of its instances are still down. The operator does not move them without a confirmation, because a local disk would be lost, the node could still write to a disk, or many nodes have failed. Make sure that the node is powered off, and evacuate it. With `--shared-only`, instances with local disks stay on the node.',
    commands: ['kubectl openstack evacuate -n $NS NODE --shared-only'],
    docsPage: 'operate/recover-instances.md',
  },
  RecoveryBlocked: {
    description:
      'A compute node is out of service, and the operator cannot start its instances elsewhere, or cannot return the node to service. The condition message names the cause, such as missing capacity. The operator retries at intervals of up to 10 minutes. The log of the Job names every instance.',
    commands: ['kubectl -n $NS logs -l app.kubernetes.io/component=instance-recovery --tail=-1'],
    docsPage: 'operate/recover-instances.md',
  },
  ZoneChangeBlocked: {
    requiresUserAction: true,
    description:
      'A compute host is not in the availability zone of its node group, because Nova refuses to change the zone of a host that has instances. A new host can receive an instance before its zone is set. Move or delete the instances, and then retry.',
    commands: ['openstack server list --all-projects --host NODE', 'kubectl openstack retry -n $NS nova/NAME'],
    docsPage: 'configure/node-groups.md',
  },
  NetworkLabelMissing: {
    requiresUserAction: true,
    description:
      'Instances on a compute node cannot get a network port, because the node lacks the `openstack.k8s.io/network` label that schedules the OVN Pods on it. Add this label to the node, with the value that the condition message shows.',
    commands: ['kubectl get nodes -L openstack.k8s.io/compute,openstack.k8s.io/network'],
    docsPage: 'configure/nodes.md',
  },
  NodeAgentNotReady: {
    description:
      'A node does not count as ready, because its Open vSwitch or libvirt Pod is not ready, or because a labeled node has no ovn-controller or nova-compute Pod. This is expected while that Pod starts or is updated. If it persists, check the logs of the Pod, the Events of its DaemonSet and the roles of the node group.',
    commands: ['kubectl -n $NS get pods --field-selector spec.nodeName=NODE'],
    docsPage: 'configure/nodes.md',
  },
  BackendUnavailable: {
    description:
      'The public URL of an OpenStack API is unavailable, because the API Pods cannot accept its requests yet. This is expected while the API Pods start, or while TLS is being enabled or disabled.',
    commands: [describeObjectCommand],
    docsPage: 'configure/expose-apis.md',
  },
  PasswordsUnencrypted: {
    requiresUserAction: true,
    description:
      'Public endpoints or an LDAP domain send passwords in clear text, although the manifest does not request that. The operator keeps them unchanged, because a switch to TLS can cut off clients. Set the field that the message names, either to switch or to keep clear text. Repairs and updates continue in the meantime.',
    commands: [editSpecCommand],
    docsPage: 'secure/tls.md',
  },
  PolicyNotAccepted: {
    description:
      'The Gateway has not accepted the BackendTLSPolicy that configures TLS from the Gateway to the OpenStack API. If the Gateway controller does not support BackendTLSPolicy, set `backendTLS: false` in the `gateway` section of the spec.',
    commands: [describeObjectCommand, editSpecCommand],
    docsPage: 'secure/tls.md',
  },
  MigrationIncomplete: {
    requiresUserAction: true,
    description:
      'The database schema may be partly upgraded, because an OpenStack upgrade was rolled back during its database migration. To finish the upgrade, set `spec.release` to the newer release again. To stay on the older release, restore a database backup from before the upgrade.',
    docsPage: 'operate/upgrade.md',
    commands: [editSpecCommand],
  },
  InfrastructureOutdated: {
    description:
      'MariaDB, RabbitMQ or OVN uses the images of an older release than OpenStack does. This warning does not affect readiness. To upgrade these servers, take a backup and set the fields that the condition message names.',
    docsPage: 'operate/upgrade.md',
    commands: [editSpecCommand],
  },
  ReleaseKept: {
    description:
      'A server has not become Ready, and does not follow spec.release of the control plane, because the operator cannot prove that it has never started. Set the field that the message names.',
    docsPage: 'troubleshooting/first-deployment.md',
    commands: [editSpecCommand],
  },
  IncompatibleRelease: {
    requiresUserAction: true,
    description:
      'The operator cannot deploy the requested OpenStack release. The condition message explains why. Set `spec.release` to the release that the message recommends.',
    docsPage: 'operate/upgrade.md',
    commands: [editSpecCommand],
  },
  DataReplaced: {
    requiresUserAction: true,
    description:
      'The database volume was replaced, or an external database has a new address, and may not contain the original data. The operator waits for your confirmation. For a replaced volume, restore an OpenStackBackup with `kubectl openstack restore --no-backup BACKUP_ID`, which also confirms the data. After a manual import of a backup, set the annotation `openstack.k8s.io/accept-data` on the MariaDB custom resource to `ID=restored`. If a Galera cluster has only outdated data, the same value accepts that data. If the external server has the current data, set it to `ID=moved`. To continue with empty databases instead, set it to `ID=empty`. Replace `ID` with the volume ID from the condition message.',
    commands: [describeResourceCommand],
    docsPage: 'operate/restore.md',
  },
  VolumeReplaced: {
    requiresUserAction: true,
    description:
      'A volume was replaced and may not contain the original data. The operator waits for your confirmation. Restore the data, and then set the annotation `openstack.k8s.io/accept-data` on the custom resource to `ID=restored`. To continue without the old data instead, set it to `ID=empty`. Replace `ID` with the volume ID from the condition message.',
    commands: [describeResourceCommand],
  },
  ComputeRemovalBlocked: {
    requiresUserAction: true,
    description:
      'A compute node was removed, but Nova cannot deregister it. If the host still has instances, evacuate or delete them. If nova-compute is still running on the host, stop it. A host in your own aggregates stays registered, so that it can return after a reinstallation. If it will not return, remove it from these aggregates.',
    commands: ['openstack server list --all-projects --host NODE', retryJobCommand],
  },
  SecretUnreadable: {
    description:
      "The operator has not read the Secret yet, or lacks RBAC permission to read it. If this persists, check the operator's logs.",
    commands: ['kubectl -n $OPERATOR logs deployment/openstack-operator --tail=50'],
  },

  // These entries replace the common advice.
  RolloutBlocked: {
    description:
      'A requested credential rotation is waiting for a custom resource that is not Ready. The Pods of that custom resource could otherwise miss the new credential. The rotation starts automatically when all custom resources that use the credential are Ready. To rotate without waiting, run `kubectl openstack rotate` again with `--force`.',
    commands: ['kubectl openstack why -n $NS'],
    docsPage: 'secure/rotate-credentials.md',
  },
  JobFailed: {
    description:
      'A Job failed. The operator retries it with increasing delays. Check the logs of the Job and fix the cause. To retry the Job immediately, run `kubectl openstack retry`.',
    commands: [logsCommand, retryJobCommand],
  },
  JobDeadlineExceeded: {
    description: 'A Job exceeded its deadline, and the operator will retry it. Check its logs to see where it stopped.',
    commands: [logsCommand, retryJobCommand],
  },
  DependencyNotReady: {
    description:
      'A dependency of this custom resource, such as its MariaDB or Keystone, does not exist or is not Ready. Create or repair the dependency, or change the reference in the spec.',
    commands: ['kubectl -n $NS get openstack', editSpecCommand],
  },
  Paused: {
    requiresUserAction: true,
    description:
      'Reconciliation of the custom resource is paused. The operator makes no changes to it until you resume it.',
    commands: ['kubectl openstack resume -n $NS $RESOURCE'],
  },
  SecretLost: {
    description:
      'A Secret with a password or an encryption key was deleted, and the operator cannot safely regenerate it. Restore the Secret from a backup. If you have no backup, the data that Barbican, Heat or Keystone encrypted with the deleted key is lost. In that case, create the Secret yourself, with new values for the entries that the condition message lists. To generate a Keystone or Barbican key, run `openssl rand -base64 32 | tr -- +/ -_`. For Heat, run `openssl rand -hex 16`. Then run `kubectl openstack adopt` so that the operator accepts your Secret and applies any new passwords.',
    commands: ['kubectl -n $NS get secrets', 'kubectl openstack adopt -n $NS $RESOURCE'],
  },
  NameConflict: {
    requiresUserAction: true,
    description:
      'The operator cannot create a Kubernetes object, because an object with the same name exists and does not belong to this custom resource. Inspect the existing object. To let the operator manage it, run `kubectl openstack adopt`. Otherwise, delete the object or give the custom resource a different name.',
    commands: ['kubectl openstack adopt -n $NS $RESOURCE'],
    docsPage: 'operate/adopt.md',
  },
};
