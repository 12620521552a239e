import {
  also,
  choice,
  count,
  type Field,
  flag,
  group,
  type Mistake,
  never,
  notDone,
  rule,
  type Taken,
  text,
  wrong,
} from './field.ts';
import { endpoints } from './endpoints.ts';
import { extraConfig } from './extra-config.ts';
import {
  certificateOptions,
  issuerRef,
  immutable,
  networkPolicy,
  nodeRollout,
  ofSeveral,
  release,
  secret,
  storage,
} from './shared.ts';

/** What is a kind's own, or other than in `shared`. */
export interface Own {
  readonly longestName?: number;
  /** The least that a spec has to say. */
  readonly minimal?: object;
  readonly fields: Readonly<Record<string, Field>>;
  readonly mistakes?: readonly Mistake[];
  /** Specs that are admitted besides. */
  readonly takes?: readonly Taken[];
}

const letters = ['', '1st', 'One', 'one-', 'a_b'];

const oneReplica: Field = {
  ...also(count('replicas', 32), notDone('replicas', 2, rule('self.replicas <= 1'))),
  full: 1,
  edge: 1,
};
const oneMember = (name: string): Field => ({
  ...also(count(name, 5), notDone(name, 3, rule('self.enableRaftClustering || ('))),
  full: 1,
  edge: 1,
});

const lifetime = (section: string, key: string, value: string): Mistake => ({
  what: `the option ${key} of [${section}] with ${value}`,
  spec: { extraConfig: [{ file: 'keystone.conf', section, key, value }] },
  field: 'spec.extraConfig[0]',
  says: rule("'allow_expired_window'"),
});

/** A choice of which this version does the first only. */
function firstOnly(name: string, values: readonly string[]): Field {
  const says = rule(`self.${name} == '${values[0]}'`);
  return also(choice(name, values), ...values.slice(1).map((value) => notDone(name, value, says)));
}

/** Fields of a server that may be a cluster, which the field `by` says. */
function storedBy(by: string): Readonly<Record<string, Field>> {
  return {
    replicas: {
      ...also(
        count('replicas', 5),
        notDone('replicas', 3, rule(`self.${by} || !has(self.replicas) || self.replicas <= 1`)),
      ),
      full: 1,
      edge: 1,
    },
    [by]: lasting(by),
    spread,
  };
}

/** One that may be switched on, and not off. */
function lasting(name: string): Field {
  const off = { what: `${name} that is to be off again`, spec: { [name]: true }, patch: { [name]: false } };
  return {
    mistakes: [wrong(name, 'yes', 'must be of type boolean: "string"')],
    changes: [{ ...off, field: 'spec', says: rule(`!oldSelf.${name}`) }],
    full: false,
    edge: true,
  };
}

function clusters(by: string, cluster: string): Pick<Own, 'mistakes' | 'takes'> {
  const of = (replicas: number) => ({ what: `${cluster} of ${replicas}`, spec: { [by]: true, replicas } });
  return {
    mistakes: [2, 4].map((replicas) => ({
      ...of(replicas),
      field: 'spec',
      says: rule('self.replicas in [0, 1, 3, 5]'),
    })),
    takes: [0, 3, 5].map(of),
  };
}

const spread = choice('spread', ['Required', 'Preferred']);

export const ownOf: Readonly<Record<string, Own>> = {
  MariaDB: {
    fields: { ...storedBy('galeraEnabled'), backupMaxAgeHours: count('backupMaxAgeHours', 8760, 1) },
    ...clusters('galeraEnabled', 'a Galera cluster'),
  },
  RabbitMQ: {
    fields: storedBy('clusterEnabled'),
    ...clusters('clusterEnabled', 'a cluster of brokers'),
  },
  Memcached: {
    fields: { replicas: oneReplica },
  },
  OVNNetwork: {
    fields: {
      image: ofSeveral('ovn-nb-db-server'),
      northboundDBReplicas: oneMember('northboundDBReplicas'),
      southboundDBReplicas: oneMember('southboundDBReplicas'),
      northdReplicas: count('northdReplicas', 9),
      dbStorage: storage('dbStorage'),
      enableRaftClustering: lasting('enableRaftClustering'),
      spread,
      openVSwitchUpdateStrategy: choice('openVSwitchUpdateStrategy', ['RollingUpdate', 'OnDelete']),
      sharedWithCNI: flag('sharedWithCNI'),
      externalNorthboundDB: never(
        text('externalNorthboundDB', 255, ['', 'ovn.example.com', 'udp:ovn:6641', 'tcp:'], {}),
        'externalNorthboundDB',
        'tcp:ovn.example.com:6641',
      ),
    },
    mistakes: ['northboundDBReplicas', 'southboundDBReplicas'].map((name) => ({
      what: `a cluster with 4 ${name}`,
      spec: { enableRaftClustering: true, [name]: 4 },
      field: 'spec',
      says: rule('DBReplicas in [0, 1, 3, 5]'),
    })),
    takes: [
      {
        what: 'clusters of three',
        spec: { enableRaftClustering: true, northboundDBReplicas: 3, southboundDBReplicas: 3 },
      },
    ],
  },
  Keystone: {
    fields: {
      fernetKeyRotationInterval: count('fernetKeyRotationInterval', 8760, 1),
      extraConfig: also(
        extraConfig('keystone.conf'),
        lifetime('token', 'expiration', '1h'),
        lifetime('Token', 'expiration', '99999999'),
        lifetime('token', 'allow_expired_window', ''),
      ),
    },
  },
  Glance: {
    fields: {
      replicas: oneReplica,
      storageType: firstOnly('storageType', ['pvc', 'ceph', 'swift']),
      cephPoolName: never(text('cephPoolName', 64, ['', 'a b', '-a', 'a/b'], {}), 'cephPoolName', 'images'),
    },
  },
  Neutron: {
    fields: {
      image: ofSeveral('neutron-server'),
      mechanism: firstOnly('mechanism', ['ovn', 'ovs']),
      externalBridge: also(
        text('externalBridge', 15, letters, { full: 'br-provider', edge: `br-${'z'.repeat(12)}` }),
        ...['cni0', 'docker0', 'br0', 'br-int', 'br-0123456789ab'].map((own) =>
          wrong('externalBridge', own, rule("'^br-'")),
        ),
      ),
      tunnelType: firstOnly('tunnelType', ['geneve', 'vxlan', 'gre']),
      novaMetadataHost: text('novaMetadataHost', 253, ['', 'http://nova', 'nova metadata', '-nova', 'nova_metadata'], {
        full: '2001:db8::1',
        edge: 'a'.repeat(253),
      }),
    },
  },
  Nova: {
    fields: {
      image: ofSeveral('nova-api'),
      virtType: choice('virtType', ['kvm', 'qemu', 'fake'], 'fake'),
      cellName: immutable(
        also(
          text('cellName', 32, letters, {
            full: 'my-cell',
            edge: 'a'.repeat(32),
          }),
          notDone('cellName', 'cell0', rule("self.cellName != 'cell0'")),
        ),
        'cellName',
      ),
      computeReplicas: also(
        count({ path: 'computeReplicas', give: (value) => ({ virtType: 'fake', computeReplicas: value }) }, 32),
        ...[{}, { virtType: 'qemu' }].map((spec) => ({
          what: `computeReplicas with ${JSON.stringify(spec)}`,
          spec: { ...spec, computeReplicas: 1 },
          field: 'spec',
          says: rule('!has(self.computeReplicas)'),
        })),
      ),
      nodeRollout: also(nodeRollout, {
        what: 'nodeRollout with the fake driver',
        spec: { virtType: 'fake', nodeRollout: {} },
        field: 'spec',
        says: rule('!has(self.nodeRollout)'),
      }),
      ephemeralStorage: firstOnly('ephemeralStorage', ['local', 'ceph']),
    },
  },
  OpenStackControlPlane: {
    longestName: 20,
    minimal: { ovnNetwork: {} },
    fields: {
      release,
      availability: {
        ...choice('availability', ['Single', 'HA']),
        changes: [
          {
            what: 'a cloud of clusters that is to have single servers again',
            spec: { availability: 'HA' },
            patch: { availability: 'Single' },
            field: 'spec',
            says: rule('oldSelf.availability'),
          },
        ],
      },
      storageBackend: firstOnly('storageBackend', ['pvc', 'ceph', 'lvm']),
      networkBackend: firstOnly('networkBackend', ['ovn', 'ovs']),
      endpoints,
      networkPolicy: also(networkPolicy, {
        what: 'computes on nodes that nothing lets in',
        spec: { networkPolicy: {}, nova: { virtType: 'qemu' } },
        field: 'spec',
        says: rule('self.networkPolicy.nodeCIDRs'),
      }),
      tls: group('tls', {
        enabled: {
          mistakes: [wrong('tls.enabled', 'yes', 'must be of type boolean: "string"')],
          full: true,
          edge: false,
        },
        caSecretName: secret('tls.caSecretName'),
        issuerRef,
        certificate: certificateOptions({}),
      }),
    },
    mistakes: [
      { what: 'no spec', field: 'spec', says: 'Required value' },
      ...[
        { mariadb: { replicas: 3 } },
        { rabbitmq: { replicas: 3 } },
        { ovnNetwork: { northboundDBReplicas: 3 } },
        { ovnNetwork: { southboundDBReplicas: 5 } },
      ].map((spec) => ({
        what: `${JSON.stringify(spec)} without high availability`,
        spec,
        field: 'spec',
        says: rule('self.mariadb.replicas <= 1'),
      })),
      ...[{ mariadb: { replicas: 2 } }, { rabbitmq: { replicas: 4 } }].map((spec) => ({
        what: `${JSON.stringify(spec)}, an even number`,
        spec: { availability: 'HA', ...spec },
        field: 'spec',
        says: rule('self.mariadb.replicas in [0, 1, 3, 5]'),
      })),
      {
        what: 'four members of a database of OVN',
        spec: { availability: 'HA', ovnNetwork: { northboundDBReplicas: 4 } },
        field: 'spec.ovnNetwork',
        says: rule('DBReplicas in [0, 1, 3, 5]'),
      },
      { what: 'null as spec', spec: null, field: 'spec', says: 'Required value' },
      ...[{ ovnNetwork: null }, { ovnNetwork: null, networkBackend: 'ovn', neutron: {} }].map((spec) => ({
        what: `${JSON.stringify(spec)}: no OVN at all`,
        spec,
        field: 'spec',
        says: rule("self.networkBackend != 'ovn'"),
      })),
      wrong('neutron.ovnRef', 'my-ovn', rule('!has(self.ovnNetwork) || !has(self.neutron.ovnRef)'), {
        what: 'two OVNs',
        field: 'spec',
      }),
    ],
    takes: [
      { what: 'an OVN that is there already', spec: { ovnNetwork: null, neutron: { ovnRef: 'my-ovn' } } },
      { what: 'null for every block', spec: { mariadb: null, keystone: null, neutron: null, nova: null, tls: null } },
    ],
  },
};
