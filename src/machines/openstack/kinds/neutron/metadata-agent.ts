import { tlsPort } from '../../../engine/ingress-rules.ts';
import type { FileTemplates, ManagedResource } from '../../../engine/managed-resource.ts';
import type { RenderContext } from '../../../engine/render-context.ts';
import { configSourceDigest } from '../../config/config-secret.ts';
import { relatedServiceImage } from '../../pods/images.ts';
import { renderKollaConfigJsonFiles, kollaPodSpec, type KollaContainer } from '../../pods/kolla-pod.ts';
import { nodeRoleLabel, privilegedNodeAgent } from '../../nodes/node-agent.ts';
import {
  getOvnConnectionInfo,
  ovnClientCertificateFiles,
  ovnClientCertificatePaths,
  ovnClientLivenessProbe,
  ovnConfigSection,
} from '../../nodes/ovn-client.ts';
import type { ImageSpec } from '../../upgrade/releases.ts';
import type { UndeterminedState } from '../../../resources/applied-resource.ts';
import { daemonSetResource } from '../../../resources/workloads/daemon-set.ts';
import { shouldClientsUseTls } from '../../tls/api-tls.ts';
import { caFilePath, caFilesByMountPath } from '../../tls/server-tls.ts';
import type { TlsSpec } from '../../tls/tls-spec.ts';
import { openVSwitchAgent, openVSwitchDbAddresses, openVSwitchRunMount } from '../ovn/node-agents.ts';
import { metadataProxySecret } from './client.ts';
import { iniTemplate } from '../../config/secret-encodings.ts';
import { loggingOptions } from '../../config/logging.ts';
import { sitePatchEnv } from '../../patches/load.ts';
import { patches } from './patches.ts';

/** The fields of the Neutron spec that the metadata agent depends on. */
export interface MetadataAgentSpec extends ImageSpec, TlsSpec {
  readonly novaMetadataHost: string;
  readonly novaMetadataProtocol?: 'http' | 'https' | undefined;
}

/** The component name of the metadata agent, and the suffix of its DaemonSet. */
export const metadataAgentId = 'metadata-agent';

const agentConfigKey = 'neutron_ovn_metadata_agent.ini';
const agentConfigPath = `/etc/neutron/${agentConfigKey}`;
const rootwrap = 'sudo neutron-rootwrap /etc/neutron/rootwrap.conf';

/** Options for calling Nova's metadata API over TLS. */
const novaMetadataTlsOptions = {
  nova_metadata_protocol: 'https',
  nova_metadata_port: tlsPort(8775),
  auth_ca_cert: caFilePath('apis'),
};

/** Returns the metadata agent's files for the `-node-config` Secret. */
export function metadataAgentConfigFiles<Spec extends MetadataAgentSpec>(scope: RenderContext<Spec>): FileTemplates {
  const { novaMetadataProtocol: protocol = shouldClientsUseTls(scope.cr.spec) ? 'https' : 'http' } = scope.cr.spec;
  return {
    ...renderKollaConfigJsonFiles([agentContainer(scope)]),
    [agentConfigKey]: iniTemplate({
      DEFAULT: {
        ...loggingOptions(scope),
        nova_metadata_host: scope.cr.spec.novaMetadataHost,
        ...(protocol === 'https' ? novaMetadataTlsOptions : {}),
        metadata_proxy_shared_secret: [
          { secret: metadataProxySecret.nameFor(scope.name), key: metadataProxySecret.key, encoding: 'ini' },
        ],
        state_path: '/var/lib/neutron',
      },
      agent: { root_helper: rootwrap },
      privsep: { helper_command: `${rootwrap} privsep-helper` },
      ovs: { ovsdb_connection: openVSwitchDbAddresses.loopback },
      ovn: ovnConfigSection(getOvnConnectionInfo(scope), 'sb'),
      oslo_concurrency: { lock_path: '/tmp/locks' },
    }),
    ...ovnClientCertificateFiles(getOvnConnectionInfo(scope), 'chassis'),
  };
}

/**
 * Returns the DaemonSet of the Neutron metadata agent, which serves the requests that instances send to
 * 169.254.169.254. It runs on the nodes of the OVNNetwork that Neutron uses.
 */
export function metadataAgentDaemonSet<Spec extends MetadataAgentSpec>(options: {
  readonly files: (scope: RenderContext<Spec>) => FileTemplates;
  readonly blockedBy: (scope: RenderContext<Spec>) => UndeterminedState | undefined;
}): ManagedResource<Spec> {
  return privilegedNodeAgent(
    daemonSetResource<Spec>({
      id: metadataAgentId,
      image: agentImage,
      startsAfter: { id: openVSwitchAgent.id, dependency: 'network' },
      blockedBy: options.blockedBy,
      config: (scope, pod) => configSourceDigest(scope, options.files, pod),
      pod: (scope) =>
        kollaPodSpec(scope, {
          nodeSelector: networkNodeSelector(scope),
          containers: [agentContainer(scope)],
        }),
    }),
    { displayName: 'The Neutron metadata agent', nodeSelector: networkNodeSelector },
  );
}

function networkNodeSelector<Spec>(scope: RenderContext<Spec>): Record<string, string> {
  return nodeRoleLabel('network', scope.namespace, scope.dependency('network').name);
}

function agentImage<Spec extends MetadataAgentSpec>(scope: RenderContext<Spec>): string {
  return relatedServiceImage(scope, 'neutron-server', 'neutron-metadata-agent');
}

function agentContainer<Spec extends MetadataAgentSpec>(scope: RenderContext<Spec>): KollaContainer {
  const { liveness } = ovnClientLivenessProbe(getOvnConnectionInfo(scope), ['sb']);
  const keysByPath = {
    [agentConfigPath]: agentConfigKey,
    ...ovnClientCertificatePaths(getOvnConnectionInfo(scope)),
    ...caFilesByMountPath(scope, 'apis'),
  };
  return {
    name: 'neutron-ovn-metadata-agent',
    image: agentImage(scope),
    command: ['neutron-ovn-metadata-agent', '--config-file', agentConfigPath],
    files: Object.entries(keysByPath).map(([dest, key]) => ({ key, dest, owner: 'neutron' })),
    env: sitePatchEnv(scope, patches['neutron-metadata-checksums']),
    directoryOwners: { '/var/lib/neutron': 'neutron:neutron' },
    // The agent creates network namespaces and starts processes in them.
    privileged: true,
    mounts: [openVSwitchRunMount, { path: '/run/netns', shared: true }],
    // Check that the agent's own process is connected to the OVN southbound database. The Pod uses the host network, so
    // other processes' connections are visible too.
    readiness: {
      exec: { command: ['healthcheck_port', 'neutron-ovn-metadata-agent', '6642'] },
      periodSeconds: 5,
      timeoutSeconds: 5,
    },
    // Delay the liveness probe by two minutes. The agent has no startup probe, and it opens its connections only after
    // it has finished loading.
    ...(liveness === undefined ? {} : { liveness: { ...liveness, initialDelaySeconds: 120 } }),
  };
}
