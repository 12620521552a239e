import { defineConfig } from 'vitepress';

const page = (text: string, link: string) => ({ text, link });

/** Base URL for links to repository files outside docs/. If it is not set, those links are rendered as plain text. */
const sourceUrl = process.env.SOURCE_URL;

/** Resolves a link on the page `from` to a path from the repository root. */
const resolve = (href: string, from: string): string => new URL(href, `file:///docs/${from}`).pathname;

/** Returns true if a relative link points to a repository file outside docs/. Such links work only in the repository. */
const isSourceLink = (href: string | null, from: string): boolean =>
  href !== null && href.startsWith('../') && !href.endsWith('.svg') && !resolve(href, from).startsWith('/docs/');

export default defineConfig({
  title: 'openstack-operator',
  description: 'A Kubernetes operator that deploys and manages OpenStack.',
  cleanUrls: true,
  // Fail the build on broken links.
  ignoreDeadLinks: false,
  markdown: {
    config: (md) => {
      md.core.ruler.push('source-links', ({ tokens, env }) => {
        const from = (env as { relativePath?: string }).relativePath ?? '';
        for (const { children } of tokens) {
          let inSourceLink = false;
          for (const token of children ?? []) {
            if (token.type === 'link_open') inSourceLink = isSourceLink(token.attrGet('href'), from);
            if (!inSourceLink || !token.type.startsWith('link_')) continue;
            const href = token.attrGet('href');
            if (sourceUrl === undefined) Object.assign(token, { tag: 'span', attrs: [] });
            else if (href !== null) token.attrSet('href', `${sourceUrl}${resolve(href, from)}`);
          }
        }
      });
    },
  },
  themeConfig: {
    search: { provider: 'local' },
    outline: [2, 3],
    sidebar: [
      {
        text: 'Overview',
        collapsed: false,
        items: [
          page('Project status and limitations', '/overview/status'),
          page('Guarantees', '/overview/guarantees'),
          page('Comparison with other projects', '/overview/comparison'),
          page('FAQ', '/overview/faq'),
        ],
      },
      {
        text: 'Tutorials',
        collapsed: false,
        items: [
          page('Try the operator without a cluster', '/tutorials/sandbox'),
          page('Run instances on one server', '/tutorials/one-server'),
          page('Try the OpenStack APIs with one command', '/tutorials/quickstart'),
          page('Deploy your first control plane', '/tutorials/first-control-plane'),
          page('Deploy a cloud and log in to an instance', '/tutorials/deploy-a-cloud'),
          page('Diagnose a failure', '/tutorials/diagnose-a-failure'),
          page('Build your own operator', '/tutorials/build-an-operator'),
        ],
      },
      {
        text: 'Installation',
        collapsed: false,
        items: [
          page('Prerequisites and supported versions', '/installation/prerequisites'),
          page('Size a cloud', '/installation/sizing'),
          page('Run preflight checks', '/installation/preflight'),
          page('Install the npm package', '/installation/package'),
          page('Install with Helm or Kustomize', '/installation/install'),
          page('Plan a change', '/operate/plan'),
          page('Upgrade or roll back the operator', '/installation/upgrade-operator'),
          page('Namespace-scoped installation', '/installation/namespace-scoped'),
          page('Build your own images', '/installation/build-images'),
          page('Air-gapped installation', '/installation/air-gapped'),
          page('GitOps with Argo CD or Flux', '/installation/gitops'),
          page('Uninstall', '/installation/uninstall'),
        ],
      },
      {
        text: 'Configure',
        collapsed: true,
        items: [
          page('Expose the APIs', '/configure/expose-apis'),
          page('Enable high availability', '/configure/high-availability'),
          page('Set up compute and network nodes', '/configure/nodes'),
          page('Node groups', '/configure/node-groups'),
          page('Provider networks and floating IPs', '/configure/provider-networks'),
          page('Declare flavors, images and projects', '/configure/inventory'),
          page('Provide vendor data to instances', '/configure/vendor-data'),
          page('Set resource requests and limits', '/configure/resources'),
          page('Tune MariaDB, RabbitMQ and OVN', '/configure/tuning'),
          page('Scale services', '/configure/scaling'),
          page('Configure storage and Pod scheduling', '/configure/storage-and-scheduling'),
          page('Customize Pods with overrides', '/configure/overrides'),
          page('Use Ceph', '/configure/ceph'),
          page('Store images and disks on NFS', '/configure/nfs'),
          page('Store images in S3', '/configure/s3-images'),
          page('Import and convert images', '/configure/image-import'),
          page('Offer object storage', '/configure/object-storage'),
          page('Override OpenStack configuration', '/configure/openstack-configuration'),
          page('Override API policies', '/configure/policy'),
          page('Connect an LDAP directory', '/configure/ldap'),
          page('Set up single sign-on', '/configure/oidc'),
          page('Use an external database', '/configure/external-database'),
          page('Use an external RabbitMQ', '/configure/external-rabbitmq'),
          page('Use an HTTP proxy', '/configure/http-proxy'),
          page('Use IPv6', '/configure/ipv6'),
          page('Trust the CAs of your site', '/configure/ca-bundle'),
          page('Send notifications', '/configure/notifications'),
          page('Enable Cinder', '/configure/cinder'),
          page('Enable Barbican', '/configure/barbican'),
          page('Encrypt volumes', '/configure/encrypted-volumes'),
          page('Enable the Horizon dashboard', '/configure/horizon'),
          page('Enable Heat', '/configure/heat'),
          page('Enable Manila', '/configure/manila'),
          page('Enable Octavia', '/configure/octavia'),
          page('Enable Designate', '/configure/designate'),
        ],
      },
      {
        text: 'Secure',
        collapsed: true,
        items: [
          page('Security defaults', '/secure/defaults'),
          page('Configure TLS', '/secure/tls'),
          page('Configure network policies', '/secure/network-policies'),
          page('Least-privilege credentials', '/secure/least-privilege'),
          page('Secure the compute nodes', '/secure/compute-nodes'),
          page('Restrict container images', '/secure/restrict-images'),
          page('Apply security updates', '/secure/security-updates'),
          page('Protect user accounts', '/secure/user-accounts'),
          page('Rotate passwords and keys', '/secure/rotate-credentials'),
        ],
      },
      {
        text: 'Operate',
        collapsed: true,
        items: [
          page('Upgrade or roll back OpenStack', '/operate/upgrade'),
          page('Upgrade OVN', '/operate/ovn'),
          page('Back up a control plane', '/operate/backup'),
          page('Restore and disaster recovery', '/operate/restore'),
          page('After a restore', '/operate/after-restore'),
          page('Run a recovery drill', '/operate/recovery-drill'),
          page('Take over external stores', '/operate/take-over-stores'),
          page('Manual dumps and lost volumes', '/operate/manual-backup'),
          page('Purge deleted database rows', '/operate/housekeeping'),
          page('Change a storage location', '/operate/change-storage'),
          page('Restore etcd from a snapshot', '/operate/restore-etcd'),
          page('Migrate and resize instances', '/operate/migrate-instances'),
          page('Node maintenance', '/operate/node-maintenance'),
          page('Recover instances', '/operate/recover-instances'),
          page('Monitoring and alerts', '/operate/monitoring'),
          page('The monitor and its metrics', '/operate/monitor'),
          page('Test a cloud with Tempest', '/operate/tempest'),
          page('Use the web UI', '/operate/web-ui'),
          page('Read logs and run the client', '/operate/logs-and-shell'),
          page('Read the web UI diagrams', '/operate/web-ui-diagrams'),
          page('Review the history', '/operate/history'),
          page('Pause reconciliation', '/operate/pause'),
          page('Adopt existing objects', '/operate/adopt'),
        ],
      },
      {
        text: 'Troubleshooting',
        collapsed: true,
        items: [
          page('Troubleshoot a control plane', '/troubleshooting/'),
          page('Recover a Galera, RabbitMQ or OVN cluster', '/troubleshooting/clusters'),
          page('Alert runbooks', '/troubleshooting/alerts'),
          page('Condition reasons', '/troubleshooting/condition-reasons'),
        ],
      },
      {
        text: 'Concepts',
        collapsed: true,
        items: [
          page('State machines and reconciliation', '/concepts/state-machines'),
          page('Status and conditions', '/concepts/status'),
          page('Failure modes', '/concepts/failure-modes'),
          page('What running instances rely on', '/concepts/running-instances'),
          page('Held changes', '/concepts/held-changes'),
          page('Waiting and deadlines', '/concepts/waiting'),
          page('Deletion and data retention', '/concepts/deletion'),
          page('Security model and RBAC', '/concepts/security'),
        ],
      },
      {
        text: 'Reference',
        collapsed: true,
        items: [
          page('Custom resources (CRD API)', '/reference/crds'),
          page('kubectl plugin (CLI)', '/reference/cli'),
          page('Operator flags', '/reference/operator-flags'),
          page('Manifest files', '/reference/manifest-files'),
          page('Helm values', '/reference/helm-values'),
          page('Metrics', '/reference/metrics'),
          page('Labels and annotations', '/reference/annotations'),
          page('Limits', '/reference/limits'),
          page('Ports', '/reference/ports'),
          page('Backup format', '/reference/backup-format'),
          page('HTTP API', '/reference/http-api'),
          page('Library', '/reference/library'),
          page('Image requirements', '/reference/image-requirements'),
          page('Runtime patches', '/reference/runtime-patches'),
          page('Sandbox (simulated cluster)', '/reference/sandbox'),
          page('Fault injection', '/reference/faults'),
          page('Glossary', '/reference/glossary'),
        ],
      },
      {
        text: 'Test results',
        collapsed: true,
        items: [page('Test coverage', '/test-results/coverage')],
      },
      {
        text: 'Contributing',
        collapsed: true,
        items: [
          page('Engine internals', '/contributing/architecture'),
          page('Add an OpenStack service', '/contributing/add-a-service'),
          page('Run the tests', '/contributing/testing'),
          page('Kinds and workflows', '/contributing/workflows'),
          page('API conventions', '/contributing/api-conventions'),
          page('Model-based tests', '/contributing/model-testing'),
          page('Simulation tests', '/contributing/simulation'),
          page('The fault catalog', '/contributing/faults'),
          page('Architecture decision records', '/adr/'),
        ],
      },
    ],
  },
});
