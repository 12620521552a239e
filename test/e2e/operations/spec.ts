/** The test node has few CPUs, so a service runs one replica and requests less than its default. */
const small = { replicas: 1, resources: { requests: { cpu: '20m', memory: '192Mi' } } };

/**
 * The cloud of the operations tests. Only MariaDB has several members. The tuning settings are those of the examples in
 * docs/configure/tuning.md.
 */
export const cloudSpec = {
  availability: 'HA',
  nodeSelector: { 'kubernetes.io/os': 'linux' },
  podLabels: { team: 'cloud' },
  mariadb: {
    spread: 'Preferred',
    resources: { requests: { cpu: '100m', memory: '1Gi' } },
    extraConfig: [{ key: 'max_allowed_packet', value: '64M' }],
  },
  rabbitmq: {
    replicas: 1,
    resources: { requests: { memory: '256Mi' }, limits: { memory: '1Gi' } },
    extraConfig: [{ key: 'consumer_timeout', value: '3600000' }],
  },
  memcached: small,
  ovnNetwork: { northboundDBReplicas: 1, southboundDBReplicas: 1, northdReplicas: 1, inactivityProbe: '30s' },
  keystone: { replicas: 1, resources: { requests: { cpu: '100m', memory: '384Mi' } } },
  glance: { ...small, rbd: {} },
  placement: small,
  neutron: small,
  nova: { ...small, virtType: 'qemu' },
  cinder: small,
  heat: small,
  barbican: small,
};
