/** Renders the report of a model test as one HTML file that loads nothing else (ADR 26). */
import { createHash } from 'node:crypto';
import { buildCoverageOverlay, coverageLegend, toCoverageKey } from '../../tools/diagram/coverage.ts';
import { inspectedCanvasWidth } from '../../tools/diagram/geometry.ts';
import { getDiagram, layoutStateMachine } from '../../tools/diagram/layout.ts';
import { diagramCss } from '../../tools/diagram/style.ts';
import { renderSvg } from '../../tools/diagram/svg.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { html, unescapedHtml, type Html } from '../../tools/markup/html.ts';
import { readGeneratedFile } from '../../tools/web/assets.ts';
import { themeCss } from '../../tools/markup/theme.ts';
import { renderLegend } from '../../tools/web/pages/canvas.ts';
import { capitalize, renderCommands, renderHealthBadge } from '../../tools/web/pages/components.ts';
import { createRedactor } from './objects.ts';
import { renderPlayer } from './player.ts';
import { listSteps, type Trace } from './trace.ts';

export interface TestReport {
  readonly kind: KindDefinition;
  /** One sentence that describes the test run. */
  readonly description: string;
  readonly failure?: {
    /** The first message is the heading of the page. */
    readonly messages: readonly string[];
    readonly trace: Trace;
    /** The command that repeats the failure. */
    readonly command?: string;
  };
  /** The transitions that passing paths took, as `toCoverageKey` returns them. */
  readonly covered?: ReadonlySet<string>;
}

export function renderTestReport({ kind, description, failure, covered }: TestReport): string {
  const redact = createRedactor(kind.operator, failure?.trace.changes.map(({ object }) => object) ?? []);
  const messages = failure?.messages.map((message) => capitalize(redact(message))) ?? [];
  const heading = messages[0] ?? 'Transition coverage';
  const script = readGeneratedFile('client.report.js');
  const style = themeCss + diagramCss + readGeneratedFile('client.css') + readGeneratedFile('client.report.css');
  const scriptHash = createHash('sha256').update(script).digest('base64');
  return html`<!doctype html>
    <html lang="en">
      <head>
        <meta charset="utf-8" />
        <meta name="viewport" content="width=device-width, initial-scale=1" />
        <meta
          http-equiv="Content-Security-Policy"
          content="default-src 'none'; style-src 'unsafe-inline'; script-src 'sha256-${scriptHash}'"
        />
        <title>${kind.type.kind}: ${heading}</title>
        ${unescapedHtml(`<style>${style}</style>`)}
      </head>
      <body>
        <main class="report">
          <header class="report-header">
            <div>
              <p>
                ${failure && renderHealthBadge('failed', 'Test failed')}
                <strong>${kind.type.kind}</strong> <span class="note">${redact(description)}</span>
              </p>
              <h1>${heading}</h1>
            </div>
            ${failure?.command !== undefined && renderCommands([failure.command])}
          </header>
          ${failure && renderPlayer(kind, listSteps(kind, failure.trace, redact), messages, redact)}
          ${covered && renderCoverage(kind, covered)}
        </main>
        ${unescapedHtml(`<script type="module">${script}</script>`)}
      </body>
    </html>`.text;
}

function renderCoverage(kind: KindDefinition, covered: ReadonlySet<string>): Html {
  const graph = getDiagram(kind);
  const drawn = [...new Set(graph.edges.flatMap(({ transitions }) => transitions.map(toCoverageKey)))];
  const missing = drawn.filter((key) => !covered.has(key));
  const layout = layoutStateMachine(graph, graph, false, inspectedCanvasWidth);
  return html`<section class="card coverage" id="coverage" aria-label="Coverage">
    <h2>The passing paths take ${drawn.length - missing.length} of the ${drawn.length} transitions in the diagram</h2>
    <div class="canvas" tabindex="0" role="group" aria-label="Coverage diagram">
      ${unescapedHtml(renderSvg(layout, buildCoverageOverlay(graph, covered)))}
    </div>
    <div>
      ${renderLegend(coverageLegend)}
      ${
        missing.length > 0 &&
        html`<h3>Not covered</h3>
          <ul class="mono" id="uncovered">
            ${missing.map((key) => html`<li>${key.replace('>', ' → ')}</li>`)}
          </ul>`
      }
    </div>
  </section>`;
}
