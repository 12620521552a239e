import { testCeph } from '../../support/ceph.ts';
import {
  withInvalidCases,
  enumFieldCases,
  integerFieldCases,
  type FieldValidationCases,
  objectFieldCases,
  type InvalidSpecCase,
  unsupportedValueCase,
  celRuleMatching,
  type ValidSpecCase,
  stringFieldCases,
  invalidValueCase,
  durationFieldCases,
} from './field-cases.ts';
import { inventoryValidationCases } from './inventory.ts';
import { monitorCases } from './monitor.ts';
import { backupValidationCases } from './backup.ts';
import { designateCases } from './designate.ts';
import { publicEndpointCases } from './endpoints.ts';
import { extraConfigCases } from './extra-config.ts';
import { keystoneIdentityCases } from './identity.ts';
import {
  controlPlaneNodeGroupCases,
  neutronNetworkCases,
  novaNodeGroupCases,
  ovnNodeGroupCases,
  requiredMtuCases,
} from './node-groups.ts';
import { cloudMetadataCases } from './scheduling.ts';
import {
  certificateOptionCases,
  imagePinCases,
  issuerRefCases,
  withImmutabilityCases,
  networkPolicyCases,
  nodePriorityClassCases,
  nodeRolloutCases,
  multiImageFieldCases,
  releaseFieldCases,
  secretNameCases,
  storageFieldCases,
} from './shared-fields.ts';
import { horizonSettingCases, vendorDataCases } from './vendor-data-and-horizon.ts';
import {
  cinderStorageCases,
  manilaStorageCases,
  controlPlaneCephCases,
  glanceStorageCases,
  novaStorageCases,
  objectStoreCases,
} from './storage.ts';
import { controlPlaneExternalDatabaseCases, externalDatabaseCases } from './external-database.ts';
import { mariadbOptionCases, rabbitmqOptionCases } from './tuning.ts';
import { brokerNotificationCases, cloudNotificationCases } from './site-settings.ts';
import { cloudOverrideCases } from './overrides.ts';
import { allServices } from '../../support/services.ts';

/** The test cases that are specific to one kind. They add to or override `sharedFieldCases`. */
export interface KindValidationCases {
  readonly maxNameLength?: number;
  /** The smallest valid spec. */
  readonly minimal?: object;
  readonly fields: Readonly<Record<string, FieldValidationCases>>;
  readonly invalid?: readonly InvalidSpecCase[];
  /** Additional specs that must be accepted. */
  readonly valid?: readonly ValidSpecCase[];
}

const { true: required = [], false: optional = [] } = Object.groupBy(
  allServices,
  ({ service }) => `${service.controlPlane.isRequired === true}`,
);
const optionalServiceNames = optional.map(({ service }) => service.name);
const hostsOfRequiredApis = Object.fromEntries(
  required.map(({ service: { name } }) => [name, [`${name}.example.org`]]),
);

const invalidNames = ['', '1st', 'One', 'one-', 'a_b'];

const oneReplica: FieldValidationCases = {
  ...withInvalidCases(
    integerFieldCases('replicas', 32),
    unsupportedValueCase('replicas', 2, celRuleMatching('self.replicas <= 1')),
  ),
  typical: 1,
  boundary: 1,
};
const oneMember = (name: string): FieldValidationCases => ({
  ...withInvalidCases(
    integerFieldCases(name, 5),
    unsupportedValueCase(name, 3, celRuleMatching('self.enableRaftClustering || (')),
  ),
  typical: 1,
  boundary: 1,
});

const invalidTokenLifetime = (section: string, key: string, value: string): InvalidSpecCase => ({
  description: `the option ${key} of [${section}] with ${value}`,
  spec: { extraConfig: [{ file: 'keystone.conf', section, key, value }] },
  field: 'spec.extraConfig[0]',
  expectedError: celRuleMatching("'allow_expired_window'"),
});

/**
 * Returns the test cases for the spec fields of a server. `clusterFlag` names the field that turns the server into a
 * cluster.
 */
function clusterableServerFields(clusterFlag: string): Readonly<Record<string, FieldValidationCases>> {
  return {
    replicas: {
      ...withInvalidCases(
        integerFieldCases('replicas', 5),
        unsupportedValueCase(
          'replicas',
          3,
          celRuleMatching(`self.${clusterFlag} || !has(self.replicas) || self.replicas <= 1`),
        ),
      ),
      typical: 1,
      boundary: 1,
    },
    [clusterFlag]: enableOnlyFlag(clusterFlag),
    spread,
  };
}

/** Returns the cases for a flag that cannot be disabled after it has been enabled. */
function enableOnlyFlag(name: string): FieldValidationCases {
  const disable = { description: `disabling ${name}`, spec: { [name]: true }, patch: { [name]: false } };
  return {
    invalid: [invalidValueCase(name, 'yes', 'must be of type boolean: "string"')],
    invalidUpdates: [{ ...disable, field: 'spec', expectedError: celRuleMatching(`!oldSelf.${name}`) }],
    typical: false,
    boundary: true,
  };
}

function clusterSizeCases(clusterFlag: string, cluster: string): Pick<KindValidationCases, 'invalid' | 'valid'> {
  const clusterOf = (replicas: number) => ({
    description: `${cluster} of ${replicas}`,
    spec: { [clusterFlag]: true, replicas },
  });
  return {
    invalid: [2, 4].map((replicas) => ({
      ...clusterOf(replicas),
      field: 'spec',
      expectedError: celRuleMatching('self.replicas in [0, 1, 3, 5]'),
    })),
    valid: [0, 3, 5].map(clusterOf),
  };
}

const galeraOptions = [{ key: 'gcache.size', value: '1G' }];

const spread = enumFieldCases('spread', ['Required', 'Preferred']);

export const validationCasesByKind: Readonly<Record<string, KindValidationCases>> = {
  ...backupValidationCases,
  OpenStackInventory: inventoryValidationCases,
  MariaDB: {
    fields: {
      ...clusterableServerFields('galeraEnabled'),
      external: externalDatabaseCases,
      backupMaxAge: durationFieldCases('backupMaxAge', '1h', '8760h'),
      extraConfig: withInvalidCases(
        mariadbOptionCases,
        unsupportedValueCase(
          'extraConfig',
          galeraOptions,
          celRuleMatching('self.galeraEnabled || !has(self.extraConfig)'),
        ),
      ),
    },
    ...clusterSizeCases('galeraEnabled', 'a Galera cluster'),
  },
  RabbitMQ: {
    fields: {
      ...clusterableServerFields('clusterEnabled'),
      extraConfig: rabbitmqOptionCases,
      notifications: brokerNotificationCases,
    },
    ...clusterSizeCases('clusterEnabled', 'a cluster of brokers'),
  },
  Memcached: {
    fields: { replicas: integerFieldCases('replicas', 3) },
  },
  OVNNetwork: {
    fields: {
      image: multiImageFieldCases('ovn-nb-db-server'),
      northboundDBReplicas: oneMember('northboundDBReplicas'),
      southboundDBReplicas: oneMember('southboundDBReplicas'),
      northdReplicas: integerFieldCases('northdReplicas', 9),
      dbStorage: storageFieldCases('dbStorage'),
      enableRaftClustering: enableOnlyFlag('enableRaftClustering'),
      spread,
      electionTimer: {
        invalid: [
          ...durationFieldCases('electionTimer', '1s', '60s').invalid,
          unsupportedValueCase('electionTimer', '5s', celRuleMatching('electionTimer) || self.enableRaftClustering')),
        ],
      },
      inactivityProbe: durationFieldCases('inactivityProbe', '5s', '600s'),
      openVSwitchUpdateStrategy: enumFieldCases('openVSwitchUpdateStrategy', ['RollingUpdate', 'OnDelete']),
      nodeGroups: ovnNodeGroupCases,
      requiredMTU: requiredMtuCases,
    },
    invalid: ['northboundDBReplicas', 'southboundDBReplicas'].map((name) => ({
      description: `a cluster with 4 ${name}`,
      spec: { enableRaftClustering: true, [name]: 4 },
      field: 'spec',
      expectedError: celRuleMatching('DBReplicas in [0, 1, 3, 5]'),
    })),
    valid: [
      {
        description: 'clusters of three',
        spec: {
          enableRaftClustering: true,
          northboundDBReplicas: 3,
          southboundDBReplicas: 3,
          electionTimer: '60s',
        },
      },
    ],
  },
  Keystone: {
    fields: {
      ...keystoneIdentityCases,
      objectStore: objectStoreCases,
      fernetKeyRotationInterval: integerFieldCases('fernetKeyRotationInterval', 8760, 1),
      extraConfig: withInvalidCases(
        extraConfigCases('keystone.conf'),
        invalidTokenLifetime('token', 'expiration', '1h'),
        invalidTokenLifetime('Token', 'expiration', '99999999'),
        invalidTokenLifetime('token', 'allow_expired_window', ''),
      ),
    },
  },
  Glance: { fields: { replicas: oneReplica, ...glanceStorageCases } },
  Cinder: { minimal: { ceph: testCeph }, fields: { image: multiImageFieldCases('cinder-api'), ...cinderStorageCases } },
  Manila: { minimal: { ceph: testCeph }, fields: { image: multiImageFieldCases('manila-api'), ...manilaStorageCases } },
  Octavia: { fields: { image: multiImageFieldCases('octavia-api') } },
  Designate: { fields: { image: multiImageFieldCases('designate-api'), ...designateCases } },
  Heat: { fields: { image: multiImageFieldCases('heat-api') } },
  Horizon: {
    fields: {
      ...horizonSettingCases,
      publicEndpoint: stringFieldCases(
        'publicEndpoint',
        255,
        ['', 'horizon.example.org', 'https://horizon.example.org/', 'https://cloud.example.org/dashboard'],
        { typical: 'https://[2001:db8::1]:8443', boundary: `http://${'a'.repeat(248)}` },
      ),
    },
  },
  Neutron: {
    fields: {
      image: multiImageFieldCases('neutron-server'),
      mechanism: enumFieldCases('mechanism', ['ovn']),
      ...neutronNetworkCases,
      tunnelType: enumFieldCases('tunnelType', ['geneve']),
      novaMetadataProtocol: {
        ...withInvalidCases(
          enumFieldCases('novaMetadataProtocol', ['http', 'https']),
          invalidValueCase('novaMetadataProtocol', 'https', celRuleMatching('self.novaMetadataProtocol'), {
            field: 'spec',
          }),
        ),
        typical: 'http',
        boundary: 'http',
      },
      novaMetadataHost: stringFieldCases(
        'novaMetadataHost',
        253,
        ['', 'http://nova', 'nova metadata', '-nova', 'nova_metadata'],
        {
          typical: '2001:db8::1',
          boundary: 'a'.repeat(253),
        },
      ),
    },
  },
  Nova: {
    fields: {
      image: multiImageFieldCases('nova-api'),
      virtType: enumFieldCases('virtType', ['kvm', 'qemu', 'fake'], 'fake'),
      cellName: withImmutabilityCases(
        withInvalidCases(
          stringFieldCases('cellName', 32, invalidNames, {
            typical: 'my-cell',
            boundary: 'a'.repeat(32),
          }),
          unsupportedValueCase('cellName', 'cell0', celRuleMatching("self.cellName != 'cell0'")),
        ),
        'cellName',
      ),
      computeReplicas: withInvalidCases(
        integerFieldCases(
          { path: 'computeReplicas', toSpec: (value) => ({ virtType: 'fake', computeReplicas: value }) },
          32,
        ),
        ...[{}, { virtType: 'qemu' }].map((spec) => ({
          description: `computeReplicas with ${JSON.stringify(spec)}`,
          spec: { ...spec, computeReplicas: 1 },
          field: 'spec',
          expectedError: celRuleMatching('!has(self.computeReplicas)'),
        })),
      ),
      nodeRollout: withInvalidCases(nodeRolloutCases, {
        description: 'nodeRollout with the fake driver',
        spec: { virtType: 'fake', nodeRollout: {} },
        field: 'spec',
        expectedError: celRuleMatching('!has(self.nodeRollout)'),
      }),
      nodeGroups: novaNodeGroupCases,
      vendorData: vendorDataCases,
      ...novaStorageCases,
      nodePriorityClassName: withInvalidCases(nodePriorityClassCases, {
        description: 'nodePriorityClassName with the fake driver',
        spec: { virtType: 'fake', nodePriorityClassName: 'high' },
        field: 'spec',
        expectedError: celRuleMatching('!has(self.nodePriorityClassName)'),
      }),
    },
  },
  OpenStackControlPlane: {
    maxNameLength: 20,
    minimal: { ovnNetwork: {} },
    fields: {
      release: releaseFieldCases,
      imagePins: withInvalidCases(imagePinCases, {
        description: 'a release without an image pin',
        spec: { release: '2026.2', imagePins: [{ release: '2026.1', tag: '2026.1-a' }] },
        field: 'spec',
        expectedError: celRuleMatching('self.imagePins'),
      }),
      ...cloudMetadataCases,
      overrides: cloudOverrideCases,
      monitor: monitorCases,
      notifications: cloudNotificationCases,
      backupBeforeUpgrade: objectFieldCases('backupBeforeUpgrade', {
        maxAge: durationFieldCases('backupBeforeUpgrade.maxAge', '1m', '168h'),
        scheduleRef: secretNameCases('backupBeforeUpgrade.scheduleRef', 63),
      }),
      availability: {
        ...enumFieldCases('availability', ['Single', 'HA']),
        invalidUpdates: [
          {
            description: 'a change of availability from HA to Single',
            spec: { availability: 'HA' },
            patch: { availability: 'Single' },
            field: 'spec',
            expectedError: celRuleMatching('oldSelf.availability'),
          },
        ],
      },
      networkBackend: enumFieldCases('networkBackend', ['ovn']),
      ceph: controlPlaneCephCases,
      endpoints: publicEndpointCases,
      nodeGroups: controlPlaneNodeGroupCases,
      networkPolicy: withInvalidCases(networkPolicyCases, {
        description: 'compute nodes without networkPolicy.nodeCIDRs',
        spec: { networkPolicy: {}, nova: { virtType: 'qemu' } },
        field: 'spec',
        expectedError: celRuleMatching('self.networkPolicy.nodeCIDRs'),
      }),
      tls: objectFieldCases('tls', {
        enabled: {
          invalid: [invalidValueCase('tls.enabled', 'yes', 'must be of type boolean: "string"')],
          typical: true,
          boundary: false,
        },
        caSecretName: secretNameCases('tls.caSecretName'),
        issuerRef: issuerRefCases,
        certificate: certificateOptionCases({}),
      }),
    },
    invalid: [
      { description: 'no spec', field: 'spec', expectedError: 'Required value' },
      ...[
        { mariadb: { replicas: 3 } },
        { rabbitmq: { replicas: 3 } },
        { ovnNetwork: { northboundDBReplicas: 3 } },
        { ovnNetwork: { southboundDBReplicas: 5 } },
      ].map((spec) => ({
        description: `${JSON.stringify(spec)} without high availability`,
        spec,
        field: 'spec',
        expectedError: celRuleMatching('self.mariadb.replicas <= 1'),
      })),
      ...controlPlaneExternalDatabaseCases,
      unsupportedValueCase('mariadb.extraConfig', galeraOptions, celRuleMatching('self.mariadb.extraConfig')),
      unsupportedValueCase('ovnNetwork.electionTimer', '5s', celRuleMatching('electionTimer')),
      ...[{ mariadb: { replicas: 2 } }, { rabbitmq: { replicas: 4 } }].map((spec) => ({
        description: `${JSON.stringify(spec)}, an even number`,
        spec: { availability: 'HA', ...spec },
        field: 'spec',
        expectedError: celRuleMatching('self.mariadb.replicas in [0, 1, 3, 5]'),
      })),
      {
        description: 'an OVN database with four members',
        spec: { availability: 'HA', ovnNetwork: { northboundDBReplicas: 4 } },
        field: 'spec.ovnNetwork',
        expectedError: celRuleMatching('DBReplicas in [0, 1, 3, 5]'),
      },
      ...optionalServiceNames.map((name) => ({
        description: `an exposed ${name} without a hostname`,
        spec: { [name]: {}, endpoints: { public: { ingress: {}, hosts: hostsOfRequiredApis } } },
        field: 'spec',
        expectedError: celRuleMatching(`'${name}' in self.endpoints.public.hosts`),
      })),
      { description: 'null as spec', spec: null, field: 'spec', expectedError: 'Required value' },
      ...[{ ovnNetwork: null }, { ovnNetwork: null, networkBackend: 'ovn', neutron: {} }].map((spec) => ({
        description: `${JSON.stringify(spec)}: no OVN at all`,
        spec,
        field: 'spec',
        expectedError: celRuleMatching(/^has\(self\.ovnNetwork\) \|\| has\(self\.neutron\.ovnRef\)/),
      })),
      invalidValueCase(
        'neutron.ovnRef',
        'my-ovn',
        celRuleMatching('!has(self.ovnNetwork) || !has(self.neutron.ovnRef)'),
        {
          description: 'two OVNs',
          field: 'spec',
        },
      ),
    ],
    valid: [
      {
        description: 'cluster tuning with high availability',
        spec: { availability: 'HA', mariadb: { extraConfig: galeraOptions }, ovnNetwork: { electionTimer: '1s' } },
      },
      { description: 'an existing OVNNetwork', spec: { ovnNetwork: null, neutron: { ovnRef: 'my-ovn' } } },
      {
        description: 'null for every section',
        spec: { mariadb: null, keystone: null, neutron: null, nova: null, tls: null },
      },
    ],
  },
};
