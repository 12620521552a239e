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
  type Taken,
  text,
  wrong,
} from './field.ts';
import { endpoints } from './endpoints.ts';
import { extraConfig } from './extra-config.ts';
import { issuerRef, immutable, networkPolicy, ofSeveral, release, secret, storage } from './shared.ts';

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

const oneReplica = (says: string): Field => ({
  ...also(count('replicas', 32), notDone('replicas', 2, says)),
  full: 1,
  edge: 1,
});
const oneMember = (name: string): Field => ({
  ...also(
    count(name, 5),
    notDone(name, 3, 'databases of several members are clusters: write enableRaftClustering: true besides'),
  ),
  full: 1,
  edge: 1,
});

const lifetime = (section: string, key: string, value: string): Mistake => ({
  what: `the option ${key} of [${section}] with ${value}`,
  spec: { extraConfig: [{ file: 'keystone.conf', section, key, value }] },
  field: 'spec.extraConfig[0]',
  says: 'is how long token keys have to be kept: write whole seconds, at most 9999999',
});

/** A choice of which this version does the first only. */
function firstOnly(name: string, values: readonly string[], says: string): Field {
  return also(choice(name, values), ...values.slice(1).map((value) => notDone(name, value, says)));
}

/** Fields of a server that may be a cluster, which the field `by` says. */
function storedBy(by: string, cluster: string): Readonly<Record<string, Field>> {
  return {
    replicas: {
      ...also(
        count('replicas', 5),
        notDone('replicas', 3, `replicas above 1 are ${cluster}: write ${by}: true besides`),
      ),
      full: 1,
      edge: 1,
    },
    [by]: lasting(by, `${cluster} stays one: leave ${by}: true, and write replicas: 1 for one server`),
    spread,
  };
}

/** One that may be switched on, and not off. */
function lasting(name: string, says: string): Field {
  const off = { what: `${name} that is to be off again`, spec: { [name]: true }, patch: { [name]: false } };
  return {
    mistakes: [wrong(name, 'yes', 'must be of type boolean: "string"')],
    changes: [{ ...off, field: 'spec', says }],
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
      says: `${cluster} has 1, 3 or 5 replicas`,
    })),
    takes: [0, 3, 5].map(of),
  };
}

const spread = choice('spread', ['Required', 'Preferred']);

export const ownOf: Readonly<Record<string, Own>> = {
  MariaDB: { fields: storedBy('galeraEnabled', 'a Galera cluster'), ...clusters('galeraEnabled', 'a Galera cluster') },
  RabbitMQ: {
    fields: storedBy('clusterEnabled', 'a cluster of brokers'),
    ...clusters('clusterEnabled', 'a cluster of brokers'),
  },
  Memcached: {
    fields: { replicas: oneReplica('replicas above 1 are not done in this version: write 1, or 0 to stop it') },
  },
  OVNNetwork: {
    fields: {
      image: ofSeveral('ovn-nb-db-server'),
      northboundDBReplicas: oneMember('northboundDBReplicas'),
      southboundDBReplicas: oneMember('southboundDBReplicas'),
      northdReplicas: count('northdReplicas', 9),
      dbStorage: storage('dbStorage'),
      enableRaftClustering: lasting(
        'enableRaftClustering',
        'databases that are clusters stay so: leave enableRaftClustering: true, and write 1 for one member',
      ),
      spread,
      sharedWithCNI: flag(
        'sharedWithCNI',
        'sharedWithCNI is not done in this version: leave it out; OVN of its own is made',
      ),
      externalNorthboundDB: never(
        text(
          'externalNorthboundDB',
          255,
          'write a northbound database as tcp:HOST:PORT, such as tcp:ovn.example.com:6641',
          ['', 'ovn.example.com', 'udp:ovn:6641', 'tcp:'],
          {},
        ),
        'externalNorthboundDB',
        'tcp:ovn.example.com:6641',
        'externalNorthboundDB is not done in this version: leave it out; databases are made',
      ),
    },
    mistakes: ['northboundDBReplicas', 'southboundDBReplicas'].map((name) => ({
      what: `a cluster with 4 ${name}`,
      spec: { enableRaftClustering: true, [name]: 4 },
      field: 'spec',
      says: 'a database has 1, 3 or 5 members',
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
      replicas: oneReplica(
        'replicas above 1 would share one volume, which only one Pod can write: write 1, or 0 to stop it',
      ),
      storageType: firstOnly(
        'storageType',
        ['pvc', 'ceph', 'swift'],
        'storageType ceph and swift are not done in this version: leave it out, or write pvc',
      ),
      cephPoolName: never(
        text('cephPoolName', 64, 'write the name of a Ceph pool: letters, digits', ['', 'a b', '-a', 'a/b'], {}),
        'cephPoolName',
        'images',
        'cephPoolName is for storageType ceph, which is not done in this version: leave it out',
      ),
    },
  },
  Neutron: {
    fields: {
      image: ofSeveral('neutron-server'),
      mechanism: firstOnly(
        'mechanism',
        ['ovn', 'ovs'],
        'mechanism ovs is not done in this version: leave it out, or write ovn',
      ),
      externalBridge: also(
        text(
          'externalBridge',
          15,
          'write the name of a bridge: a letter, then a-z, 0-9 and -, at most 15, such as br-ex',
          letters,
          { full: 'br-provider', edge: `br-${'z'.repeat(12)}` },
        ),
        ...['cni0', 'docker0', 'br0', 'br-int', 'br-0123456789ab'].map((own) =>
          wrong('externalBridge', own, 'a node may have a network of this name itself, and would lose it'),
        ),
      ),
      tunnelType: firstOnly(
        'tunnelType',
        ['geneve', 'vxlan', 'gre'],
        'tunnelType vxlan and gre are not done in this version: leave it out, or write geneve',
      ),
      novaMetadataHost: text(
        'novaMetadataHost',
        253,
        'write a host name or an address, such as nova-metadata',
        ['', 'http://nova', 'nova metadata', '-nova', 'nova_metadata'],
        { full: '2001:db8::1', edge: 'a'.repeat(253) },
      ),
    },
  },
  Nova: {
    fields: {
      image: ofSeveral('nova-api'),
      virtType: choice('virtType', ['kvm', 'qemu', 'fake'], 'fake'),
      cellName: immutable(
        also(
          text('cellName', 32, 'write the name of a cell: a letter, then a-z, 0-9 and -, such as cell1', letters, {
            full: 'my-cell',
            edge: 'a'.repeat(32),
          }),
          notDone('cellName', 'cell0', 'cellName cell0 is the cell that Nova has for servers that never started'),
        ),
        'cellName',
        'cellName cannot be changed',
      ),
      computeReplicas: also(
        count({ path: 'computeReplicas', give: (value) => ({ virtType: 'fake', computeReplicas: value }) }, 32),
        ...[{}, { virtType: 'qemu' }].map((spec) => ({
          what: `computeReplicas with ${JSON.stringify(spec)}`,
          spec: { ...spec, computeReplicas: 1 },
          field: 'spec',
          says: 'computeReplicas is for virtType fake: leave it out, and label the nodes that are to be computes',
        })),
      ),
      ephemeralStorage: firstOnly(
        'ephemeralStorage',
        ['local', 'ceph'],
        'ephemeralStorage ceph is not done in this version: leave it out, or write local',
      ),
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
            says: 'clusters stay clusters: leave availability: HA, and write replicas in the blocks',
          },
        ],
      },
      storageBackend: firstOnly(
        'storageBackend',
        ['pvc', 'ceph', 'lvm'],
        'storageBackend ceph and lvm are not done in this version: leave it out, or write pvc',
      ),
      networkBackend: firstOnly(
        'networkBackend',
        ['ovn', 'ovs'],
        'networkBackend ovs is not done in this version: leave it out, or write ovn',
      ),
      endpoints,
      networkPolicy: also(networkPolicy, {
        what: 'computes on nodes that nothing lets in',
        spec: { networkPolicy: {}, nova: { virtType: 'qemu' } },
        field: 'spec',
        says: 'what runs on nodes is let in by their addresses: write networkPolicy.nodeCIDRs',
      }),
      tls: group('tls', {
        enabled: {
          mistakes: [wrong('tls.enabled', 'yes', 'must be of type boolean: "string"')],
          full: true,
          edge: false,
        },
        caSecretName: secret('tls.caSecretName'),
        issuerRef,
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
        says: 'are a cluster: write availability: HA',
      })),
      ...[{ mariadb: { replicas: 2 } }, { rabbitmq: { replicas: 4 } }].map((spec) => ({
        what: `${JSON.stringify(spec)}, an even number`,
        spec: { availability: 'HA', ...spec },
        field: 'spec',
        says: 'a cluster has 1, 3 or 5 members',
      })),
      {
        what: 'four members of a database of OVN',
        spec: { availability: 'HA', ovnNetwork: { northboundDBReplicas: 4 } },
        field: 'spec.ovnNetwork',
        says: 'a database has 1, 3 or 5 members',
      },
      { what: 'null as spec', spec: null, field: 'spec', says: 'Required value' },
      ...[{ ovnNetwork: null }, { ovnNetwork: null, networkBackend: 'ovn', neutron: {} }].map((spec) => ({
        what: `${JSON.stringify(spec)}: no OVN at all`,
        spec,
        field: 'spec',
        says: 'networkBackend ovn needs an OVN: write ovnNetwork: {}, or the name of an OVNNetwork in neutron.ovnRef',
      })),
      wrong(
        'neutron.ovnRef',
        'my-ovn',
        'ovnNetwork and neutron.ovnRef name two networks, of which Neutron uses one: leave one of them out',
        { what: 'two OVNs', field: 'spec' },
      ),
    ],
    takes: [
      { what: 'an OVN that is there already', spec: { ovnNetwork: null, neutron: { ovnRef: 'my-ovn' } } },
      { what: 'null for every block', spec: { mariadb: null, keystone: null, neutron: null, nova: null, tls: null } },
    ],
  },
};
