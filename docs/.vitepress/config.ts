import { defineConfig } from 'vitepress';

const page = (text: string, link: string) => ({ text, link });

/** Where the sources can be read, up to the path of a file: links that lead out of these pages go there. Without it they are text. */
const source = process.env.SOURCE_URL;

/** Pages are read in the repository, too, and link to what lies beside them there. */
const leadsOut = (href: string | null): boolean => href !== null && /^(\.\.\/)+(?!.*\.svg$)/.test(href);

export default defineConfig({
  title: 'openstack-operator',
  description: 'OpenStack on plain Kubernetes. Why is my cloud not ready? It tells you.',
  cleanUrls: true,
  srcExclude: ['adr/README.md'],
  // A link that leads nowhere breaks the build.
  ignoreDeadLinks: false,
  markdown: {
    config: (md) => {
      md.core.ruler.push('leads-out', ({ tokens, env }) => {
        for (const { children } of tokens) {
          let isOut = false;
          for (const token of children ?? []) {
            if (token.type === 'link_open') isOut = leadsOut(token.attrGet('href'));
            if (!isOut || !token.type.startsWith('link_')) continue;
            const href = token.attrGet('href');
            if (source === undefined) Object.assign(token, { tag: 'span', attrs: [] });
            else if (href !== null) {
              const at = new URL(href, `file:///docs/${(env as { relativePath?: string }).relativePath ?? ''}`)
                .pathname;
              token.attrSet('href', `${source}${at}`);
            }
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
        text: 'Decide',
        items: [
          page('How it thinks', '/concepts'),
          page('Compared with others', '/peers'),
          page('Questions', '/faq'),
          page('What is proven', '/proven'),
        ],
      },
      {
        text: 'Begin',
        items: [
          page('Install', '/install'),
          page('Your first cloud', '/first-cloud'),
          page('Use your cloud', '/use-your-cloud'),
          page('For one namespace', '/namespaces'),
          page('From Git', '/gitops'),
          page('Images, mirrors, who may what', '/images'),
          page('The simulated cluster', '/sandbox'),
        ],
      },
      {
        text: 'Run',
        items: [
          page('Day to day', '/tasks'),
          page('From outside', '/public-endpoints'),
          page('TLS', '/tls'),
          page('What services log in with', '/credentials'),
          page('Who may reach whom', '/reach'),
          page('High availability', '/availability'),
          page('Another release', '/upgrade'),
          page('Upgrade and recover OVN', '/ovn'),
          page('Computes and networks on nodes', '/nodes'),
          page('Pages and API', '/web'),
          page('Monitoring', '/monitoring'),
          page('Sizing', '/sizing'),
          page('What the operator costs', '/cost'),
          page('Backup', '/backup'),
          page('What disturbances cost', '/life'),
        ],
      },
      {
        text: 'Mend and end',
        items: [page('By reason', '/troubleshooting'), page('What goes and what stays', '/deletion')],
      },
      {
        text: 'Look up',
        items: [page('Kinds', '/kinds'), page('What images have to have', '/kolla'), page('Faults to try', '/faults')],
      },
      {
        text: 'Work on it',
        collapsed: true,
        items: [
          page('Architecture', '/architecture'),
          page('Run the tests', '/testing'),
          page('Model tests', '/model-testing'),
          page('Simulation', '/simulation'),
        ],
      },
    ],
  },
});
