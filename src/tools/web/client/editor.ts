/*! CodeMirror and Lezer (https://codemirror.net), MIT License, Copyright (c) Marijn Haverbeke and others */
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { yaml } from '@codemirror/lang-yaml';
import { HighlightStyle, syntaxHighlighting } from '@codemirror/language';
import { setDiagnostics } from '@codemirror/lint';
import { StateEffect, StateField } from '@codemirror/state';
import { Decoration, EditorView, keymap, lineNumbers, WidgetType, type DecorationSet } from '@codemirror/view';
import { tags } from '@lezer/highlight';

/** An error in the text. `from` and `to` are offsets. */
export interface Problem {
  readonly from: number;
  readonly to: number;
  readonly message: string;
}

export interface Editor {
  readonly getText: () => string;
  readonly setText: (text: string) => void;
  /** Shows each problem below its line, and highlights the lines that `original` does not have. */
  readonly annotate: (problems: readonly Problem[], original: string) => void;
}

class MessageWidget extends WidgetType {
  readonly #message: string;

  constructor(message: string) {
    super();
    this.#message = message;
  }

  toDOM(): HTMLElement {
    return Object.assign(document.createElement('div'), { className: 'problem', textContent: this.#message });
  }
}

const setDecorations = StateEffect.define<DecorationSet>();
const decorations = StateField.define<DecorationSet>({
  create: () => Decoration.none,
  update: (value, { effects, changes }) =>
    effects.find((effect) => effect.is(setDecorations))?.value ?? value.map(changes),
  provide: (field) => EditorView.decorations.from(field),
});

const theme = EditorView.theme({
  '&': { maxHeight: '46vh', fontSize: '12.5px' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { fontFamily: 'var(--mono)', lineHeight: '1.6', fontVariantLigatures: 'none' },
  '.cm-content': { padding: '8px 0', caretColor: 'var(--text)' },
  '.cm-gutters': { color: 'var(--muted)', background: 'none', border: 'none', paddingLeft: '4px' },
  '.cm-tooltip': { background: 'var(--paper)', border: '1px solid var(--border)' },
  '.changed': { background: 'var(--accent-tint)', boxShadow: 'inset 2px 0 var(--accent)' },
  '.problem': {
    padding: '4px 8px',
    font: '12px/1.4 var(--font)',
    color: 'var(--failed)',
    background: 'var(--failed-tint)',
    borderLeft: '2px solid var(--failed)',
  },
});

const highlighting = HighlightStyle.define([
  { tag: tags.propertyName, color: 'var(--accent)' },
  { tag: tags.string, color: 'var(--done)' },
  { tag: tags.comment, color: 'var(--muted)' },
]);

/** Creates a YAML editor in `host`. It does not handle the Tab key, so keyboard users can leave it. */
export function createEditor(host: HTMLElement, text: string, onChange: () => void): Editor {
  // The Content Security Policy forbids `<style>` elements. In a shadow root, CodeMirror constructs a style sheet instead.
  const root = host.attachShadow({ mode: 'open' });
  // The keyboard shortcuts of the page cannot detect a text field in a shadow root.
  host.addEventListener('keydown', (event) => event.stopPropagation());
  const view = new EditorView({
    root,
    parent: root,
    doc: text,
    extensions: [
      lineNumbers(),
      history(),
      keymap.of([...defaultKeymap, ...historyKeymap]),
      yaml(),
      syntaxHighlighting(highlighting),
      theme,
      decorations,
      EditorView.lineWrapping,
      EditorView.contentAttributes.of({ 'aria-label': 'Manifest', tabindex: '0' }),
      EditorView.updateListener.of(({ docChanged }) => docChanged && queueMicrotask(onChange)),
    ],
  });
  return {
    getText: () => view.state.doc.toString(),
    setText: (insert) => view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert } }),
    annotate: (problems, original) => {
      const { doc } = view.state;
      const known = new Set(original.split('\n'));
      const changed = Array.from({ length: doc.lines }, (_, index) => doc.line(index + 1))
        .filter((line) => !known.has(line.text))
        .map(({ from }) => Decoration.line({ class: 'changed' }).range(from));
      const diagnostics = problems.map(({ from, to, message }) => ({
        from: Math.min(from, doc.length),
        to: Math.min(to, doc.length),
        message,
        severity: 'error' as const,
      }));
      const messages = diagnostics.map(({ from, message }) =>
        Decoration.widget({ widget: new MessageWidget(message), block: true, side: 1 }).range(doc.lineAt(from).to),
      );
      view.dispatch(setDiagnostics(view.state, diagnostics), {
        effects: setDecorations.of(Decoration.set([...changed, ...messages], true)),
      });
    },
  };
}
