type ColorPalette = Readonly<Record<string, string>>;

/**
 * The colors of the light and dark themes. Each health color has three variants: `<name>` for text, `<name>-tint` for
 * backgrounds and `<name>-fill` for bars. Each text color has a contrast ratio of at least 4.5:1 against its tint and
 * against `bg`, `paper` and `box`.
 */
const themeColors: { readonly light: ColorPalette; readonly dark: ColorPalette } = {
  light: {
    text: '#161c2b',
    muted: '#596378',
    line: '#616c80',
    border: '#e1e5ec',
    bg: '#f6f7fa',
    paper: '#ffffff',
    box: '#f2f4f8',
    accent: '#4a3fd6',
    'accent-tint': '#eeedfd',
    active: '#0b5fd0',
    'active-tint': '#e6f0ff',
    done: '#08754c',
    'done-tint': '#e3f6ec',
    waiting: '#8a5700',
    'waiting-tint': '#fff3d6',
    failed: '#c0212f',
    'failed-tint': '#fdebec',
    paused: '#7a3ea8',
    'paused-tint': '#f4ebfb',
    'active-fill': '#3b82f6',
    'done-fill': '#1fae74',
    'waiting-fill': '#f0a81c',
    'failed-fill': '#e5484d',
    'paused-fill': '#a367d6',
  },
  dark: {
    text: '#e7eaf2',
    muted: '#9ba5ba',
    line: '#8f9ab0',
    border: '#272e3f',
    bg: '#0d111a',
    paper: '#151a26',
    box: '#1c2231',
    accent: '#a9a4ff',
    'accent-tint': '#262650',
    active: '#6db3ff',
    'active-tint': '#132c4d',
    done: '#4fd19b',
    'done-tint': '#102f26',
    waiting: '#f2be4d',
    'waiting-tint': '#2e2818',
    failed: '#ff8b92',
    'failed-tint': '#361c24',
    paused: '#d0a8f5',
    'paused-tint': '#2f2142',
    'active-fill': '#4c9aff',
    'done-fill': '#2fbf85',
    'waiting-fill': '#e8ab2e',
    'failed-fill': '#f2555a',
    'paused-fill': '#b183e0',
  },
};

/**
 * The design tokens as CSS variables. The colors follow the system theme unless the user selects one (`data-theme`).
 * The tokens are TypeScript instead of CSS because exported SVG diagrams embed them.
 */
export const themeCss = `
:root { --radius: 10px; --shadow: 0 1px 2px rgb(16 24 40 / 0.05); --font: Inter, system-ui, sans-serif; --mono: 'JetBrains Mono', ui-monospace, 'DejaVu Sans Mono', monospace; }
:root { color-scheme: light; ${toCssVariables(themeColors.light)} }
:root[data-theme='dark'] { color-scheme: dark; ${toCssVariables(themeColors.dark)} }
@media (prefers-color-scheme: dark) { :root:not([data-theme='light']) { color-scheme: dark; ${toCssVariables(themeColors.dark)} } }
`;

function toCssVariables(colors: ColorPalette): string {
  return Object.entries(colors)
    .map(([name, value]) => `--${name}: ${value};`)
    .join(' ');
}
