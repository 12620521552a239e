import { html, type Html } from '../html.ts';

export interface WebPage {
  readonly title: string;
  readonly path: string;
  /**
   * The query string for `/api/v1/stream`. It selects which resource changes refresh the page. If undefined, the page
   * has no live updates.
   */
  readonly streamQuery?: string;
  readonly body: Html;
}

export interface AssetPaths {
  readonly style: string;
  readonly script: string;
}

const navLinks = [
  ['/', 'Overview'],
  ['/resources', 'Resources'],
  ['/statemachines', 'State machines'],
  ['/dependencies', 'Dependencies'],
  ['/help', 'Help'],
] as const;

/** Wraps the body of a page in a complete HTML document with the navigation bar. */
export function renderHtmlDocument(
  { title, path, streamQuery, body }: WebPage,
  { style, script }: AssetPaths,
  hasSession: boolean,
): string {
  const isCurrent = (href: string): boolean => (href === '/' ? path === '/' : path.startsWith(href));
  return html`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${title} · openstack-operator</title>
<link rel="icon" href="data:,">
<link rel="stylesheet" href="${style}">
<script type="module" src="${script}"></script>
<noscript><meta http-equiv="refresh" content="10"></noscript>
</head>
<body${streamQuery === undefined ? '' : html` data-stream-query="${streamQuery}"`}>
<a class="skip" href="#main">Skip to main content</a>
<header class="top"><strong>openstack-operator</strong>
<nav aria-label="Main">${navLinks.map(([href, name]) => html`<a href="${href}" ${isCurrent(href) ? html` aria-current="page"` : ''}>${name}</a>`)}</nav>
<span class="live" id="live" role="status" aria-live="polite"></span>
<button type="button" id="theme" hidden>Dark</button>${hasSession ? html`<form method="post" action="/sign-out"><button>Sign out</button></form>` : ''}
</header>
<div id="stale" role="alert"></div>
<main id="main" tabindex="-1">${body}</main>
</body>
</html>
`.text;
}
