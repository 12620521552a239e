import { fontSizesPx } from './geometry.ts';

/**
 * The CSS rules for the content of a diagram, shared by the web UI and standalone SVG files. Each health class, such as
 * `.failed`, sets the line color `--tone` and the fill color `--tint`. The shapes use those two variables.
 */
export const diagramCss = `
.diagram { --tone: var(--line); --tint: var(--paper); }
.diagram .active { --tone: var(--active); --tint: var(--active-tint); }
.diagram .done, .diagram .taken { --tone: var(--done); --tint: var(--done-tint); }
.diagram .waiting { --tone: var(--waiting); --tint: var(--waiting-tint); }
.diagram .failed, .diagram .actionRequired { --tone: var(--failed); --tint: var(--failed-tint); }
.diagram .paused { --tone: var(--paused); --tint: var(--paused-tint); }
.diagram text { font-family: var(--font); fill: var(--text); text-anchor: middle; }
.diagram .name { font-size: ${fontSizesPx.title}px; font-weight: 600; }
.diagram .heading { font-size: 17px; font-weight: 600; text-anchor: start; }
.diagram .note { font-size: ${fontSizesPx.note}px; fill: var(--tone); }
.diagram .glyph { fill: none; stroke: var(--tone); stroke-width: 2; stroke-linecap: round; stroke-linejoin: round; }
.diagram .paper { fill: var(--paper); }
.diagram .region > rect { fill: var(--bg); stroke: var(--border); }
.diagram .region text { text-anchor: start; }
.diagram .region:is(.active, .waiting, .failed, .actionRequired, .paused) > rect { stroke: var(--tone); stroke-opacity: 0.5; }
.diagram .state > rect { fill: var(--tint); stroke: var(--tone); stroke-opacity: 0.55; }
.diagram .state.fault > rect { stroke: var(--failed); }
.diagram .state:is(.here, .active, .waiting, .failed, .actionRequired) > rect { stroke-width: 2; stroke-opacity: 1; }
.diagram .state:is(.waiting, .unknown) > rect { stroke-dasharray: 6 3; }
.diagram .state > rect.ring { fill: none; stroke: none; stroke-width: 4; stroke-opacity: 0.25; stroke-dasharray: none; }
.diagram .state.here > rect.ring { stroke: var(--tone); }
.diagram .state.final > rect:not(.ring) { stroke-width: 1.25; stroke-opacity: 1; }
.diagram .initial { fill: var(--line); stroke: var(--line); }
.diagram .edge path { fill: none; stroke: var(--tone); stroke-width: 1.25; }
.diagram .edge .tip { fill: var(--tone); stroke-width: 1; }
.diagram .edge.repeat:not(.taken, .blocked, .possible, .selected) { opacity: 0.5; }
.diagram .edge.repeat path:not(.tip) { stroke-dasharray: 2 3; }
.diagram .edge:is(.taken, .possible) path:not(.tip) { stroke-width: 1.75; }
.diagram .edge.blocked path:not(.tip) { stroke-width: 2.25; stroke-dasharray: 6 3; }
.diagram .label text { font-size: ${fontSizesPx.label}px; fill: var(--muted); }
.diagram .label > rect { fill: var(--paper); stroke: var(--border); }
.diagram .label:is(.blocked, .possible) > rect { fill: var(--tint); stroke: var(--tone); stroke-width: 1.5; }
.diagram .label:is(.blocked, .possible) text { fill: var(--tone); }
.diagram .label > circle { fill: var(--paper); }
`;
