import { pythonProgram } from '../../../engine/asset.ts';
import { libraryPatches } from '../../patches/library-patches.ts';
import { bug, commit, definePatches, reviewed } from '../../patches/patch.ts';

const metadataAgent = 'neutron.agent.ovn.metadata.agent';
const ovsdb = 'neutron.plugins.ml2.drivers.ovn.mech_driver.ovsdb';

export const patches = definePatches({
  'neutron-gateway-ports': {
    images: ['neutron-server'],
    reason:
      'Under load, the gateway port of a new router can stay `DOWN` and unbound, although the router carries traffic. Neutron misses one OVN event, and never repeats the binding.',
    upstream: { reference: `The event handler comes from ${commit('neutron', 'fdb3f05055')}. No report is known.` },
    targets: [
      `${ovsdb}.ovsdb_monitor:OvnSbIdl.post_connect(self) uses _portbinding_event`,
      `${ovsdb}.ovsdb_monitor:OvnIdlDistributedLock.notify uses _hash_ring get_node _node_uuid`,
      `${ovsdb}.ovsdb_monitor:PortBindingChassisEvent.run uses l3_plugin update_router_gateway_port_bindings`,
    ],
    onFailure: 'skip',
    source: pythonProgram(import.meta.url, 'scripts/bind_gateway_ports.py'),
  },
  'neutron-hash-ring': {
    images: ['neutron-server'],
    releases: ['2026.2', reviewed],
    reason:
      'Neutron loses the OVN events of a stopped API process for up to 60 seconds. In older releases, the operator also prevents that with the option `api_workers`.',
    upstream: { reference: `The fix of ${bug(2155306)} removed the option that avoids the cache. No report is known.` },
    targets: ['neutron.common.ovn.hash_ring_manager:HashRingManager._load_hash_ring uses _wait_startup_before_caching'],
    onFailure: 'skip',
    source: pythonProgram(import.meta.url, 'scripts/reload_hash_ring.py'),
  },
  'neutron-metadata-checksums': {
    images: ['neutron-metadata-agent'],
    reason: 'With the userspace datapath, metadata responses over IPv6 have invalid checksums, so requests time out.',
    upstream: { reference: `The fix of ${bug(1904871)} covers only IPv4.` },
    targets: [
      `${metadataAgent}:MetadataAgent._ensure_datapath_checksum(self, namespace) uses ovs_idl ovn_bridge IptablesManager`,
    ],
    onFailure: 'skip',
    onImport: metadataAgent,
    source: pythonProgram(import.meta.url, 'scripts/fill_ipv6_checksums.py'),
  },
  'neutron-migrated-port': {
    images: ['neutron-server'],
    releases: ['2026.1', reviewed],
    reason: 'A port can stay `DOWN` after a live migration.',
    upstream: { reference: `The check comes from ${commit('neutron', 'ee20f78e72')}. No report is known.` },
    targets: [`${ovsdb}.ovsdb_monitor:PortBindingChassisUpdateEvent.match_fn(self, event, row, old) uses chassis`],
    onFailure: 'skip',
    source: pythonProgram(import.meta.url, 'scripts/activate_migrated_port.py'),
  },
  'neutron-ovn-sync': {
    images: ['neutron-server'],
    reason:
      'After a restore, `neutron-ovn-db-sync-util` keeps outdated attributes in OVN, and omits address groups. In 2026.1, it also omits localnet ports.',
    upstream: {
      reference: `Address groups for OVN come from ${commit('neutron', '783d87dfea')}, which did not extend the tool. No report is known.`,
    },
    targets: [
      'neutron.cmd.ovn.neutron_ovn_db_sync_util:main',
      `${ovsdb}.ovn_db_sync:OvnNbSynchronizer.do_sync(self)`,
      `${ovsdb}.ovn_db_sync:OvnNbSynchronizer.__init__ uses _ovn_client`,
      `${ovsdb}.ovn_client:OVNClient.create_network uses _nb_idl`,
      `${ovsdb}.ovn_client:OVNClient.create_address_group`,
    ],
    onFailure: 'exit',
    source: pythonProgram(import.meta.url, 'scripts/complete_ovn_sync.py'),
  },
  'neutron-ovsdb-reconnect': libraryPatches['neutron-ovsdb-reconnect'],
});
