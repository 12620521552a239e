import { html, unescapedHtml, type Html } from '../../markup/html.ts';
import { renderHiddenFields, renderIcon, renderSelect, withQuery } from './components.ts';
import { logoSvg } from './logo.ts';
import type { IconName } from './icon-shapes.ts';
import type { OperatorDefinition } from '../../../machines/engine/operator-definition.ts';

export interface WebPage {
  readonly title: string;
  /** The `href` of the sidebar link to highlight for this page, such as `/resources`. */
  readonly path: string;
  /**
   * The query string for `/api/v1/stream`. It selects which resource changes refresh the page. If undefined, the page
   * has no live updates.
   */
  readonly streamQuery?: string;
  /** Additional breadcrumb links, shown after the sidebar section and before the title of this page. */
  readonly parents?: readonly { readonly label: string; readonly href: string }[];
  /** If set, the browser reloads the page after this many seconds. */
  readonly reloadAfterSeconds?: number;
  /** The URLs of a script and a style sheet that only this page loads. */
  readonly assets?: Omit<AssetPaths, 'logo'>;
  readonly body: Html;
}

/** The query parameters of a page request. Parameters without a value are omitted. */
export type PageQuery = Readonly<Record<string, string>>;

export interface AssetPaths {
  readonly style: string;
  readonly script: string;
  readonly logo: string;
}

export interface NavLink {
  readonly href: string;
  readonly label: string;
  readonly icon: IconName;
  /** True if the linked page filters its content by the `namespace` query parameter. */
  readonly isNamespaced?: boolean;
}

/** The data for rendering the sidebar, the top bar and the other parts that all pages share. */
interface Shell {
  readonly operator: OperatorDefinition;
  readonly assets: AssetPaths;
  /** The paths of the pages that this operator does not have. */
  readonly hiddenPaths: readonly string[];
  /** The namespaces that the user can select in the namespace filter. */
  readonly namespaces: readonly string[];
  readonly query: PageQuery;
  readonly hasSession: boolean;
  /** The theme that the user selected. If undefined, the page follows the system theme. */
  readonly theme: string | undefined;
  readonly extension: { readonly link: NavLink; readonly notice: string; getClockOffsetMs(): number } | undefined;
}

/** `/` also shows the overview, except in the sandbox, where it opens the workbench. */
export const overviewPath = '/overview';

const navLinks: readonly NavLink[] = [
  { href: overviewPath, label: 'Overview', icon: 'layout-dashboard', isNamespaced: true },
  { href: '/resources', label: 'Resources', icon: 'boxes', isNamespaced: true },
  { href: '/dependencies', label: 'Dependencies', icon: 'network', isNamespaced: true },
  { href: '/activity', label: 'Activity', icon: 'history', isNamespaced: true },
  { href: '/backups', label: 'Backups', icon: 'database', isNamespaced: true },
  { href: '/statemachines', label: 'State machines', icon: 'workflow' },
];
const helpLink: NavLink = { href: '/help', label: 'Help', icon: 'circle-help' };

/**
 * The maximum number of namespaces in the namespace filter, which is part of every page. Users can reach other
 * namespaces through the URL or the search.
 */
const maxNamespaceOptions = 200;

/** Wraps the body of a page in a complete HTML document, including the sidebar and the top bar. */
export function renderHtmlDocument(page: WebPage, shell: Shell): string {
  const { title, path, streamQuery, body } = page;
  const { operator, assets, theme, extension } = shell;
  const links = [
    ...(extension === undefined ? [] : [extension.link]),
    ...navLinks.filter(({ href }) => !shell.hiddenPaths.includes(href)),
    helpLink,
  ];
  const section = links.find(({ href }) => href === path);
  const isSignIn = path === '/sign-in';
  const brand = html`<a class="brand" href="/">${unescapedHtml(logoSvg)}${operator.application} Operator</a>`;
  return html`<!doctype html>
    <html lang="en" ${theme !== undefined && html` data-theme="${theme}"`}>
      <head>
        <meta charset="utf-8" />
        <meta name="viewport" content="width=device-width, initial-scale=1" />
        <title>${title} · ${operator.name}</title>
        <link rel="icon" href="${assets.logo}" />
        <link rel="stylesheet" href="${assets.style}" />
        <script type="module" src="${assets.script}"></script>
        ${
          page.assets &&
          html`<link rel="stylesheet" href="${page.assets.style}" />
            <script type="module" src="${page.assets.script}"></script>`
        }
        ${streamQuery !== undefined && html`<noscript><meta http-equiv="refresh" content="10" /></noscript>`}
      </head>
      <body
        class="${isSignIn ? 'centered' : 'app'}"
        ${streamQuery !== undefined && html` data-stream-query="${streamQuery}"`}
      >
        <a class="skip" href="#main">Skip to main content</a>
        ${isSignIn ? html`<header>${brand}</header>` : html`${renderSidebar(brand, links, section, section?.label === title ? shell : { ...shell, query: {} })}${renderTopBar(page, section, shell)}`}
        <div id="stale" role="alert"></div>
        <main id="main" tabindex="-1" ${extension && html`data-clock-offset="${extension.getClockOffsetMs()}"`}>
          ${body}
        </main>
        <div id="announcer" class="visually-hidden" role="status"></div>
      </body>
    </html> `.text;
}

/** Renders the sidebar. Its links keep the `namespace` parameter of `shell.query`. */
function renderSidebar(brand: Html, links: readonly NavLink[], section: NavLink | undefined, shell: Shell): Html {
  const { namespace } = shell.query;
  return html`<aside class="sidebar" aria-label="Navigation">
    ${brand} ${renderNamespaceFilter(section, shell)}
    <nav aria-label="Main">
      ${links.map((link) => html`<a href="${withQuery(link.href, { namespace })}" ${link === section && html`aria-current="page"`}>${renderIcon(link.icon)}${link.label}</a>`)}
    </nav>
    <p class="notice">${shell.extension?.notice ?? 'This web UI is read-only. Use kubectl to change resources.'}</p>
  </aside>`;
}

/** Renders the namespace filter. If the current page does not support the filter, a selection opens the overview. */
function renderNamespaceFilter(section: NavLink | undefined, { namespaces, query }: Shell): Html | '' {
  const { namespace, page: _, ...filters } = query;
  const names = [
    ...new Set([...namespaces.slice(0, maxNamespaceOptions), ...(namespace === undefined ? [] : [namespace])]),
  ];
  if (names.length === 0) return '';
  const isNamespaced = section?.isNamespaced === true;
  return html`<form
    class="namespace-filter"
    method="get"
    action="${isNamespaced ? section.href : overviewPath}"
    data-auto-submit
  >
    ${isNamespaced && renderHiddenFields(filters)}
    ${renderSelect('Namespace', 'namespace', namespace, [['', 'All namespaces'], ...names.map((name) => [name, name] as const)])}
    <noscript><button class="button small">Apply</button></noscript>
  </form>`;
}

function renderTopBar({ title, parents = [] }: WebPage, section: NavLink | undefined, { hasSession }: Shell): Html {
  const trail = section === undefined || section.label === title ? [] : [section, ...parents];
  return html`<header class="topbar">
    <nav class="crumbs" aria-label="Breadcrumb">
      ${trail.map(({ href, label }) => html`<a href="${href}">${label}</a>${renderIcon('chevron-right')}`)}<span
        >${title}</span
      >
    </nav>
    <form method="get" action="/resources" role="search" aria-label="All resources">
      <label class="search"
        >${renderIcon('search')}<input
          type="search"
          name="q"
          id="global-search"
          maxlength="200"
          placeholder="Search resources"
          aria-label="Search resources"
        /><kbd aria-hidden="true">/</kbd></label
      >
    </form>
    <span class="live" id="live" role="status" aria-live="polite"></span>
    <button
      type="button"
      class="button icon-only needs-script"
      id="theme"
      aria-label="Switch between the light and dark theme"
      title="Switch theme"
    >
      ${renderIcon('moon')}${renderIcon('sun')}
    </button>
    ${hasSession && html`<form method="post" action="/sign-out"><button class="button icon-only" aria-label="Sign out" title="Sign out">${renderIcon('log-out')}</button></form>`}
  </header>`;
}
