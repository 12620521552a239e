import { omitUndefined } from '../../../../kube/object.ts';
import { html, type Html } from '../../../markup/html.ts';
import { renderCard, renderCopyButton, withQuery } from '../components.ts';
import { formatYaml } from '../../../manifests/format.ts';
import type { ResourceTabContext } from './tab.ts';

/**
 * Renders the custom resource as YAML. The tab shows only this object, which the user may list. It never shows owned
 * objects, so it cannot expose a Secret. `status.machine` is omitted unless the query has `machine=true`.
 */
export function renderYamlTab({ cr, query, href }: ResourceTabContext): Html {
  const withMachine = query['machine'] === 'true';
  const { managedFields: _, ...metadata } = cr.metadata;
  const status = withMachine ? cr.status : cr.status && omitUndefined({ ...cr.status, machine: undefined });
  const text = formatYaml({ apiVersion: cr.apiVersion, kind: cr.kind, metadata, spec: cr['spec'], status });
  const actions = html`<div class="toolbar">
    <a class="button small" href="${withQuery(href, { machine: withMachine ? undefined : 'true' })}"
      >${withMachine ? 'Hide' : 'Show'} status.machine</a
    >
    ${renderCopyButton('YAML')}
  </div>`;
  const body = html`<pre class="yaml" id="yaml-text" tabindex="0">${highlightYaml(text)}</pre>`;
  return html`<div data-copy-scope>${renderCard('Manifest', body, actions)}</div>`;
}

/** Marks up the keys of a YAML document. The text content stays the same. */
export function highlightYaml(text: string): Html {
  return html`${text.split(/(?<=\n)/).map((line) => {
    const [prefix, indent, key] = /^( *(?:- )?)([\w./][\w./-]*)(?=:\s)/.exec(line) ?? [];
    return prefix === undefined ? line : html`${indent}<span class="key">${key}</span>${line.slice(prefix.length)}`;
  })}`;
}
