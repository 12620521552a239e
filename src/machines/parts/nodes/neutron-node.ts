import type { Child, Files } from '../../engine/child.ts';
import type { Scope } from '../../engine/scope.ts';
import { ini } from '../../engine/text.ts';
import { tlsPort } from '../../engine/reached.ts';
import type { Unknown } from '../applied.ts';
import { sourceOf } from '../data/config.ts';
import { authorityPath, authorityPaths } from '../data/encryption.ts';
import { isCalledByTLS } from '../tls/api-tls.ts';
import { metadataSecretOf } from '../openstack/metadata.ts';
import { networkOf, ovnLiveness, ovnPaths, ovnSection } from '../openstack/ovn-client.ts';
import { kollaFiles, kollaPod, type KollaProgram } from '../pods/kolla-pod.ts';
import type { Secured } from '../spec.ts';
import type { Imaged } from '../data/releases.ts';
import { siblingImage } from '../pods/pod-spec.ts';
import { daemonSet } from '../pods/daemon-set.ts';
import { nodeLabel, nodePart } from './node-part.ts';
import { knowDatapath, openVSwitchDB, openVSwitchRun, ovsVsctl } from './ovn-node.ts';

/** What Neutron says that matters on nodes. */
export interface NeutronSpec extends Imaged, Secured {
  readonly tolerations?: readonly object[] | undefined;
  readonly externalBridge: string;
  readonly novaMetadataHost: string;
}

/** The component name of the metadata agent, and the suffix of its DaemonSet. */
export const metadataAgentId = 'metadata-agent';

const key = 'neutron_ovn_metadata_agent.ini';
const path = `/etc/neutron/${key}`;
const rootwrap = 'sudo neutron-rootwrap /etc/neutron/rootwrap.conf';

/** Nova's metadata API is called as Neutron's own. */
const overTLS = {
  nova_metadata_protocol: 'https',
  nova_metadata_port: tlsPort(8775),
  auth_ca_cert: authorityPath('apis'),
};

/** Files of the Secret `-config` for the metadata agent: one of its own, so that no node learns the password of the database. */
export function metadataAgentFiles<Spec extends NeutronSpec>(scope: Scope<Spec>): Files {
  return {
    ...kollaFiles([agent(scope)]),
    [key]: ini({
      DEFAULT: {
        use_stderr: true,
        nova_metadata_host: scope.cr.spec.novaMetadataHost,
        ...(isCalledByTLS(scope.cr.spec) ? overTLS : {}),
        metadata_proxy_shared_secret: [
          { secret: metadataSecretOf.nameFor(scope.name), key: metadataSecretOf.key, as: 'ini' },
        ],
        state_path: '/var/lib/neutron',
      },
      agent: { root_helper: rootwrap },
      privsep: { helper_command: `${rootwrap} privsep-helper` },
      ovs: { ovsdb_connection: openVSwitchDB.loopback },
      ovn: ovnSection(networkOf(scope), 'sb'),
      oslo_concurrency: { lock_path: '/tmp/locks' },
    }),
  };
}

/**
 * Answers servers that ask 169.254.169.254 who they are, on the nodes of the OVNNetwork that Neutron uses. Before, the
 * node is told which bridge leads to physnet1.
 */
export function metadataAgent<Spec extends NeutronSpec>(part: {
  readonly files: (scope: Scope<Spec>) => Files;
  readonly unless: (scope: Scope<Spec>) => Unknown | undefined;
}): Child<Spec> {
  return nodePart(
    daemonSet<Spec>({
      id: metadataAgentId,
      image: agentImage,
      unless: part.unless,
      config: (scope) => sourceOf(scope, part.files, key, `${agent(scope).name}.json`),
      pod: (scope) =>
        kollaPod(scope, {
          nodeSelector: nodes(scope),
          tolerations: scope.cr.spec.tolerations,
          before: [
            {
              name: 'external-bridge',
              image: agentImage(scope),
              script: bridgeScript,
              env: { BRIDGE: scope.cr.spec.externalBridge },
              mounts: [openVSwitchRun],
            },
          ],
          programs: [agent(scope)],
        }),
    }),
    { what: 'The Neutron metadata agent', nodes },
  );
}

const bridgeScript =
  knowDatapath +
  ovsVsctl(
    '--may-exist add-br "$BRIDGE"',
    '-- set Bridge "$BRIDGE" datapath_type="$datapath"',
    '-- set Open_vSwitch . external_ids:ovn-bridge-mappings=physnet1:"$BRIDGE"',
  );

function nodes<Spec>(scope: Scope<Spec>): Record<string, string> {
  return nodeLabel('network', scope.namespace, scope.peer('network').name);
}

function agentImage<Spec extends NeutronSpec>(scope: Scope<Spec>): string {
  return siblingImage(scope, 'neutron-server', 'neutron-metadata-agent');
}

function agent<Spec extends NeutronSpec>(scope: Scope<Spec>): KollaProgram {
  const { liveness } = ovnLiveness(networkOf(scope), ['sb']);
  return {
    name: 'neutron-ovn-metadata-agent',
    image: agentImage(scope),
    command: ['neutron-ovn-metadata-agent', '--config-file', path],
    files: Object.entries({ [path]: key, ...ovnPaths(networkOf(scope)), ...authorityPaths(scope, 'apis') }).map(
      ([dest, from]) => ({
        key: from,
        dest,
        owner: 'neutron',
      }),
    ),
    owned: { '/var/lib/neutron': 'neutron:neutron' },
    // It makes network namespaces, and programs in them.
    privileged: true,
    mounts: [openVSwitchRun, { at: '/run/netns', shared: true }],
    // The connections of the whole node are to be seen: only of its own process does one count.
    readiness: {
      exec: { command: ['healthcheck_port', 'neutron-ovn-metadata-agent', '6642'] },
      periodSeconds: 5,
      timeoutSeconds: 5,
    },
    // The agent has no startup probe, and it connects only after it has loaded.
    ...(liveness === undefined ? {} : { liveness: { ...liveness, initialDelaySeconds: 120 } }),
  };
}
