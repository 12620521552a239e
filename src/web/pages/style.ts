import { diagramCss, themeCss } from '../diagram/svg.ts';

/** The style sheet of the web UI. The CSP forbids inline styles, so all rules must be here. */
export const webUiCss = `${themeCss}${diagramCss}
* { box-sizing: border-box; }
body { margin: 0; font: 15px/1.5 system-ui, sans-serif; color: var(--text); background: var(--paper); overflow-wrap: break-word; }
a { color: var(--active); }
a:focus-visible, button:focus-visible, input:focus-visible, select:focus-visible, textarea:focus-visible, [tabindex]:focus-visible, summary:focus-visible { outline: 3px solid var(--active); outline-offset: 2px; border-radius: 4px; }
.skip { position: absolute; left: -999px; } .skip:focus { left: 8px; top: 8px; background: var(--paper); padding: 8px; z-index: 2; }
header.top { display: flex; flex-wrap: wrap; gap: 4px 18px; align-items: center; padding: 10px 20px; border-bottom: 1px solid var(--line); }
header.top nav { display: flex; flex-wrap: wrap; gap: 4px 16px; } header.top nav a { text-decoration: none; padding: 4px 0; }
header.top nav a[aria-current] { font-weight: 600; color: var(--text); border-bottom: 2px solid var(--active); }
header.top .live { margin-left: auto; color: var(--line); font-size: 14px; }
header.top button { font: inherit; color: var(--text); background: var(--box); border: 1px solid var(--line); border-radius: 6px; padding: 2px 10px; cursor: pointer; }
main { padding: 16px 20px 48px; max-width: 1500px; margin: 0 auto; }
h1 { font-size: 22px; margin: 4px 0 12px; } h1 .note { font-size: 15px; font-weight: 400; } h2 { font-size: 16px; margin: 24px 0 8px; }
time { white-space: nowrap; } .note { color: var(--line); } .warning { border-left: 4px solid var(--waiting); padding-left: 10px; } .crumbs { font-size: 14px; }
.pill { display: inline-block; padding: 0 8px; border-radius: 10px; border: 1.5px solid currentColor; font-size: 13px; white-space: nowrap; }
.icon { width: 1em; height: 1em; vertical-align: -0.14em; fill: none; stroke: currentColor; stroke-width: 2; stroke-linecap: round; stroke-linejoin: round; }
.pill.active { color: var(--active); background: var(--active-tint); } .pill.done { color: var(--done); background: var(--done-tint); }
.pill.waiting { color: var(--waiting); background: var(--waiting-tint); border-style: dashed; } .pill.failed { color: var(--failed); background: var(--failed-tint); border-width: 2.5px; }
.pill.actionRequired { color: var(--paper); background: var(--failed); } .pill.unknown { color: var(--line); border-style: dashed; }
.pill.paused { color: var(--paused); background: var(--paused-tint); border-style: dotted; }
table { border-collapse: collapse; width: 100%; font-size: 14px; } th, td { text-align: left; padding: 5px 12px 5px 0; border-bottom: 1px solid color-mix(in srgb, var(--line) 30%, transparent); vertical-align: top; }
th { color: var(--line); font-weight: 500; } td { overflow-wrap: anywhere; } td:first-child { min-width: 9em; } @media (min-width: 700px) { td:first-child { overflow-wrap: break-word; } }
code, pre, .mono { font-family: ui-monospace, 'DejaVu Sans Mono', monospace; font-size: 13px; } pre { background: var(--box); padding: 12px; overflow: auto; border-radius: 8px; } pre.commands { white-space: pre-wrap; overflow-wrap: anywhere; }
.card { border: 1px solid color-mix(in srgb, var(--line) 45%, transparent); border-radius: 10px; padding: 12px 16px; margin: 0 0 14px; background: var(--paper); }
.card > h2:first-child { margin-top: 0; }
.cards { display: grid; gap: 14px; grid-template-columns: repeat(auto-fill, minmax(min(280px, 100%), 1fr)); } .cards .card { margin: 0; }
.message { font-size: 17px; margin: 0 0 8px; } .message.failed { border-left: 5px solid var(--failed); padding-left: 12px; } .message.waiting { border-left: 5px dashed var(--waiting); padding-left: 12px; } .message.active { border-left: 5px solid var(--active); padding-left: 12px; }
.columns { display: grid; gap: 24px; grid-template-columns: minmax(0, 1.25fr) minmax(0, 1fr); align-items: start; }
@media (max-width: 1100px) { .columns { grid-template-columns: minmax(0, 1fr); } }
.diagram-container { overflow-x: auto; } .diagram-container svg { max-width: 100%; height: auto; }
.guards { list-style: none; padding: 0; margin: 4px 0; } .guards li { padding: 2px 0 2px 24px; text-indent: -24px; } .yes { color: var(--done); } .no { color: var(--failed); }
form.filter { display: flex; flex-wrap: wrap; gap: 8px 12px; align-items: end; margin-bottom: 14px; } form label { display: flex; flex-direction: column; font-size: 13px; color: var(--line); }
input, select, textarea, form button { font: inherit; color: var(--text); background: var(--box); border: 1px solid var(--line); border-radius: 6px; padding: 5px 10px; max-width: 100%; } textarea { width: 100%; font-family: ui-monospace, monospace; font-size: 13px; }
.history { list-style: none; padding: 0; } .history li { padding: 3px 0; border-bottom: 1px solid color-mix(in srgb, var(--line) 25%, transparent); } .history li[aria-current] { background: var(--active-tint); }
.phases { display: flex; gap: 28px; flex-wrap: wrap; align-items: flex-start; } .phases > section { min-width: min(210px, 100%); flex: 1; }
.stages { display: flex; flex-wrap: wrap; gap: 8px 20px; align-items: flex-start; } .stages > section { flex: 1 1 min(280px, 100%); } .stages > section.open { flex-grow: 2; } .stages h3 { font-size: 14px; margin: 4px 0 8px; }
.stages .card { padding: 7px 12px; margin: 0 0 8px; border-left-width: 4px; font-size: 14px; } .stages .card p { margin: 3px 0 0; } .stages .card strong { font-weight: 500; }
.card.failed { border-left-color: var(--failed); } .card.waiting { border-left: 4px dashed var(--waiting); } .card.active { border-left-color: var(--active); } .card.done { border-left-color: var(--done); } .card.paused { border-left: 4px dotted var(--paused); } .stages .card.later { border-style: dashed; border-left-width: 1px; padding-left: 15px; }
.segments { display: inline-flex; gap: 3px; margin: 0 8px; } .segments i { width: 22px; height: 10px; border-radius: 3px; border: 1px solid var(--line); } .segments .done { background: var(--done); border-color: var(--done); } .segments .failed, .segments .actionRequired { background: var(--failed); border-color: var(--failed); } .segments .active { background: var(--active); border-color: var(--active); } .segments .waiting { background: var(--waiting-tint); border: 1px dashed var(--waiting); } .segments .paused { background: var(--paused-tint); border: 1px dotted var(--paused); }
.dependencies text { text-anchor: start; } .dependencies .name { font-size: 13px; } .dependencies .edge { stroke-width: 1.5; } .dependencies .edge.blocked { stroke-width: 3; } .dependencies .done > rect { stroke-width: 1.25; } .dependencies .state > rect { stroke-width: 1.5; } .dependencies .awaited > rect { stroke-width: 4; }
.control-plane { border-top: 1px solid color-mix(in srgb, var(--line) 45%, transparent); padding-top: 2px; margin-top: 14px; } .control-plane > h2 { font-size: 19px; margin-top: 12px; } h2 .note { font-size: 14px; font-weight: 400; }
article.card { border-left-width: 5px; } .card.actionRequired { border-left-color: var(--failed); } .card h3 { font-size: 16px; margin: 0 0 6px; } .card h3 .note { font-size: 14px; font-weight: 400; } .card p { margin: 6px 0; } .card > :last-child { margin-bottom: 0; }
.cards.kinds { grid-template-columns: repeat(auto-fill, minmax(min(205px, 100%), 1fr)); gap: 10px; } .kinds .card { padding: 8px 12px; }
.timeline { margin: 12px 0 6px; } .timeline.many { display: grid; grid-template-columns: max-content 1fr; gap: 2px 14px; align-items: center; font-size: 14px; } .timeline.many .ticks { grid-column: 2; }
.lane { display: block; width: 100%; height: 26px; } .lane .available { fill: var(--done); } .lane .changing { fill: var(--active); } .lane .paused { fill: var(--paused); } .lane .degraded { fill: var(--waiting); } .lane .unavailable { fill: var(--failed); }
.ticks { display: flex; justify-content: space-between; color: var(--line); font-size: 13px; } .degraded { color: var(--waiting); }
[data-png] { display: none; } .scripted [data-png] { display: inline; }
@media (max-width: 640px) {
main { padding: 10px 14px 40px; } header.top { padding: 8px 14px; } header.top nav { order: 1; width: 100%; gap: 0 14px; }
.columns > [aria-label='Diagram'] { order: 1; }
table, tbody, tr, td { display: block; } thead { position: absolute; left: -9999px; } tr { padding: 8px 0; border-bottom: 1px solid color-mix(in srgb, var(--line) 45%, transparent); } td { border: 0; padding: 1px 0; }
td[data-head]:not(:first-child)::before { content: attr(data-head) ': '; color: var(--line); } td:empty { display: none; }
.timeline.many { display: block; } .timeline.many a { display: block; margin-top: 6px; } .ticks span:nth-child(even) { display: none; } .diagram-container svg { max-width: none; }
}
#stale { display: none; position: sticky; top: 0; background: var(--failed-tint); color: var(--failed); padding: 8px 20px; border-bottom: 2px solid var(--failed); z-index: 1; } body.stale #stale { display: block; }
@media (prefers-reduced-motion: no-preference) { .fresh { animation: fresh 1.2s; } @keyframes fresh { from { background: var(--active-tint); } } }
`;
