/** The nodes of a test cluster have few CPUs, so the services request less than their default. */
const resources = { requests: { cpu: '20m', memory: '192Mi' } };

/** The cloud of the operations tests. Its tuning settings are those of the examples in docs/configure/tuning.md. */
export const cloudSpec = {
  nodeSelector: { 'kubernetes.io/os': 'linux' },
  podLabels: { team: 'cloud' },
  mariadb: {
    galeraEnabled: true,
    replicas: 3,
    spread: 'Preferred',
    resources: { requests: { cpu: '100m', memory: '1Gi' } },
    extraConfig: [{ key: 'max_allowed_packet', value: '64M' }],
  },
  rabbitmq: {
    resources: { requests: { memory: '256Mi' }, limits: { memory: '1Gi' } },
    extraConfig: [{ key: 'consumer_timeout', value: '3600000' }],
  },
  ovnNetwork: { inactivityProbeSeconds: 30 },
  nova: { virtType: 'qemu', resources },
  cinder: { resources },
  heat: { resources },
  barbican: { resources },
};
