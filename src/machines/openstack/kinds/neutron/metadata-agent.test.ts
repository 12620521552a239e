import type { V1PodSpec } from '@kubernetes/client-node';
import { describe, expect, it } from 'vitest';
import {
  digest,
  buildLiveObject,
  createRenderContext,
  privilegedNamespace,
} from '../../../../../test/support/render-context.ts';
import { Builtin } from '../../../../kube/object.ts';
import { neutron } from './index.ts';
import { ovnClientCertificateFiles, ovnClientCertificatePaths, ovnConfigSection } from '../../nodes/ovn-client.ts';
import { metadataAgentConfigFiles, type MetadataAgentSpec } from './metadata-agent.ts';
import { renderTemplate } from '../../../../../test/support/secret-template.ts';

const network = buildLiveObject(Builtin.Service, 'mariadb', {
  status: { northboundDBAddresses: 'ssl:10.96.0.6:6641', southboundDBAddresses: 'ssl:10.96.0.7:6642' },
});
const objects = [
  privilegedNamespace,
  buildLiveObject(Builtin.Secret, 'a-metadata-secret', { digests: { secret: digest('s') } }),
];

const scope = (spec: object = {}) =>
  createRenderContext<unknown>({
    kind: 'Neutron',
    spec: neutron.declaration.spec.parse(spec),
    objects,
    dependencies: { network, identity: network, database: network },
    settings: { allowPrivileged: true },
  });

function renderPodSpec(spec: object = {}): V1PodSpec {
  const resource = neutron.managedResources.find(({ id }) => id === 'metadata-agent');
  const action = resource?.observe(scope(spec)).action;
  if (action?.verb !== 'create') throw new Error('not created');
  return (action.object['spec'] as { template: { spec: V1PodSpec } }).template.spec;
}

const renderAgentConfig = (spec: object = {}): string =>
  renderTemplate(
    metadataAgentConfigFiles(
      scope(spec) as unknown as Parameters<typeof metadataAgentConfigFiles<MetadataAgentSpec>>[0],
    )['neutron_ovn_metadata_agent.ini'] ?? [],
    ({ secret, key }) => `<${secret}/${key}>`,
  );

describe('Neutron metadata agent', () => {
  it('is configured with Nova, the southbound database and the metadata proxy secret, and with no other secret', () => {
    const text = renderAgentConfig({ novaMetadataHost: 'meta.example' });
    expect(text).toContain('nova_metadata_host = meta.example\n');
    expect(text).toContain('metadata_proxy_shared_secret = <a-metadata-secret/secret>\n');
    expect(text).toContain('ovn_sb_connection = ssl:10.96.0.7:6642\n');
    expect(text.match(/<.*?>/g)).toHaveLength(1);
    const files = renderPodSpec().volumes?.flatMap(({ secret }) => secret?.items ?? []);
    expect(files?.map(({ key }) => key)).toEqual([
      'neutron-ovn-metadata-agent-python.json',
      'neutron_ovn_metadata_agent.ini',
      'ovn-tls.key',
      'ovn-tls.crt',
      'ovn-ca.crt',
    ]);
  });

  it.each([
    { mode: 'Required', novaMetadataProtocol: 'http', usesTls: false },
    { mode: 'Optional', novaMetadataProtocol: 'https', usesTls: true },
    { mode: 'Preferred', usesTls: true },
    { mode: 'Optional', usesTls: false },
    { mode: 'Advertised', usesTls: false },
  ])('reaches a Nova with another TLS mode: mode $mode, novaMetadataProtocol $novaMetadataProtocol', (row) => {
    const { mode, usesTls, ...spec } = row;
    const text = renderAgentConfig({ ...spec, tls: { mode, caSecretName: 'ca' } });
    expect(text.includes('nova_metadata_protocol = https\nnova_metadata_port = 13775\n')).toBe(usesTls);
  });

  it('presents a client certificate to the southbound database', () => {
    const ovnNetwork = { name: 'ovn', southboundDBAddresses: 'ssl:10.96.0.7:6642' };
    expect(ovnConfigSection(ovnNetwork, 'sb')).toEqual({
      ovn_sb_connection: 'ssl:10.96.0.7:6642',
      ovn_sb_private_key: '/etc/openstack/ovn/tls.key',
      ovn_sb_certificate: '/etc/openstack/ovn/tls.crt',
      ovn_sb_ca_cert: '/etc/openstack/ovn/ca.crt',
    });
    expect(Object.keys(ovnClientCertificateFiles(ovnNetwork))).toEqual(
      Object.values(ovnClientCertificatePaths(ovnNetwork)),
    );
  });

  it('runs privileged on the nodes of the OVNNetwork and shares their network namespaces', () => {
    const pod = renderPodSpec();
    expect(pod.nodeSelector).toEqual({ 'openstack.k8s.io/network': 'ns.mariadb' });
    expect(pod.containers[0]).toMatchObject({
      image: 'quay.io/openstack.kolla/neutron-metadata-agent:2026.1-ubuntu-noble',
      securityContext: { privileged: true },
    });
    expect(pod.containers[0]?.volumeMounts).toContainEqual({
      name: 'run-netns',
      mountPath: '/run/netns',
      mountPropagation: 'Bidirectional',
    });
  });
});
