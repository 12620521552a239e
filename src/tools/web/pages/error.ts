import type { HttpProblemError } from '../api/problem.ts';
import { html } from '../../markup/html.ts';
import { renderIcon } from './components.ts';
import { overviewPath, type WebPage } from './page.ts';
import type { IconName } from './icon-shapes.ts';

const iconsByStatus: Readonly<Record<number, IconName>> = { 403: 'lock', 404: 'search-x' };

export function renderErrorPage({ status, title, message }: HttpProblemError): WebPage {
  const body = html`<div class="empty full-page">
    <span class="empty-icon">${renderIcon(iconsByStatus[status] ?? 'triangle-alert')}</span>
    <h1>${title}</h1>
    <p>${message}</p>
    <a class="button primary" href="${overviewPath}">Go to the overview</a>
  </div>`;
  return { title, path: '', body };
}
