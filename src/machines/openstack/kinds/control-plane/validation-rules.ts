import type { CelValidationRule } from '../../../engine/kind.ts';
import type { OpenStackServiceKind } from '../../service/service-descriptor.ts';
import { hasNoGaleraOptions } from '../mariadb/tuning.ts';
import { nodeGroupValidationRules } from './node-groups.ts';
import { isCorrectableExpression } from '../../../engine/protected-field.ts';

/** Returns a CEL expression that is true if the field is absent or meets the condition. */
const absentOr = (field: string, condition: string): string => `(!has(${field}) || ${field} ${condition})`;
const isHighlyAvailable = (root: string): string => `(has(${root}.availability) && ${root}.availability == 'HA')`;
const clusterReplicaFields = ['mariadb', 'rabbitmq'].map((name) => `self.${name}.replicas`);
const ovnReplicaFields = ['north', 'south'].map((name) => `self.ovnNetwork.${name}boundDBReplicas`);

/** Allows a return to Single until the conversion to high availability, or a member of a new cluster, has started. */
export const remainHighlyAvailableRule: CelValidationRule = {
  rule: `${isHighlyAvailable('self.spec')} || !${isHighlyAvailable('oldSelf.spec')} || (has(oldSelf.status) && has(oldSelf.status.availability) && oldSelf.status.availability == 'Single') || ${isCorrectableExpression('availability')}`,
  message:
    'availability must remain HA, because the MariaDB, RabbitMQ and OVN clusters cannot be converted to standalone servers. To run fewer Pods, set replicas for each component, such as mariadb.replicas',
};

/** The validation rules that span several sections of a control plane. */
export const controlPlaneValidationRules: readonly CelValidationRule[] = [
  {
    rule:
      `${isHighlyAvailable('self')} || (${clusterReplicaFields.map((name) => absentOr(name, '<= 1')).join(' && ')} && ` +
      `(!has(self.ovnNetwork) || ${ovnReplicaFields.map((name) => absentOr(name, '<= 1')).join(' && ')}))`,
    message: 'availability must be HA to run more than one replica of MariaDB, RabbitMQ or an OVN database',
  },
  {
    rule: clusterReplicaFields.map((name) => absentOr(name, 'in [0, 1, 3, 5]')).join(' && '),
    message:
      'mariadb.replicas and rabbitmq.replicas must be 0, 1, 3 or 5, because an even number of members does not improve fault tolerance',
  },
  {
    rule: `${isHighlyAvailable('self')} || self.mariadb.galeraEnabled || ${hasNoGaleraOptions('self.mariadb')}`,
    message:
      'availability must be HA to set Galera options in mariadb.extraConfig, such as gcache.size or wsrep_slave_threads',
  },
  {
    rule: '!has(self.monitor) || !has(self.monitor.instance) || has(self.housekeeping) || has(self.nova.housekeeping)',
    message: 'housekeeping must be set to use monitor.instance, because Nova keeps the rows of each deleted instance',
  },
  {
    rule: '!has(self.mariadb.external) || !self.mariadb.galeraEnabled',
    message: 'mariadb.galeraEnabled must be false if mariadb.external is set',
  },
  {
    rule: '!has(self.mariadb.external) || !has(self.backupBeforeUpgrade) || !has(self.backupBeforeUpgrade.scheduleRef)',
    message:
      'backupBeforeUpgrade.scheduleRef must be omitted if mariadb.external is set, because the operator does not back up an external server. Record your own backups in the annotation openstack.k8s.io/backed-up-at of the MariaDB',
  },
  {
    rule: `!has(self.ovnNetwork) || !has(self.ovnNetwork.electionTimer) || self.ovnNetwork.enableRaftClustering || ${isHighlyAvailable('self')}`,
    message: 'availability must be HA to set ovnNetwork.electionTimer, because only clustered databases elect a leader',
  },
  {
    rule: "!has(self.networkPolicy) || has(self.networkPolicy.nodeCIDRs) || self.nova.virtType == 'fake'",
    message:
      'networkPolicy.nodeCIDRs must be set unless nova.virtType is fake, because the NetworkPolicies must allow traffic from the IP addresses of the compute nodes. Specify the node address ranges, such as ["10.0.0.0/24"]',
  },
  {
    rule: 'has(self.ovnNetwork) || has(self.neutron.ovnRef)',
    message:
      'ovnNetwork or neutron.ovnRef must be set. Set ovnNetwork to {} to deploy OVN, or set neutron.ovnRef to the name of an existing OVNNetwork',
  },
  {
    rule: '!has(self.ovnNetwork) || !has(self.neutron.ovnRef)',
    message:
      'ovnNetwork and neutron.ovnRef must not both be set, because Neutron uses only one OVN deployment. Remove one of them',
  },
  {
    rule: '!has(self.release) || !has(self.imagePins) || self.imagePins.size() == 0 || self.imagePins.exists(pin, pin.release == self.release)',
    message:
      'imagePins must have an entry for spec.release. Add one, and keep the entries of the releases that are still in use',
  },
  ...nodeGroupValidationRules,
];

/** Returns the rules that require `spec.ceph` if and only if a service uses it. */
export function cephValidationRules(services: readonly OpenStackServiceKind[]): CelValidationRule[] {
  const uses = services.flatMap(({ service: { name, cephUsage } }) =>
    cephUsage === undefined ? [] : `(has(self.${name}) && ${cephUsage.expression(`self.${name}`)})`,
  );
  const isUsed = `(${uses.join(' || ') || 'false'})`;
  return [
    {
      rule: `has(self.ceph) || !${isUsed}`,
      message: 'ceph must be set, because a service stores its data in Ceph. Specify ceph.fsid and ceph.monitors',
    },
    {
      rule: `!has(self.ceph) || ${isUsed}`,
      message: 'ceph must not be set unless a service uses it. Set the field rbd of a service, such as glance.rbd',
    },
  ];
}
