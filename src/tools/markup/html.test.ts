import { describe, expect, it } from 'vitest';
import { html, unescapedHtml } from './html.ts';

describe('html', () => {
  it.each([
    ['<img src=x onerror=alert(1)>', '&lt;img src=x onerror=alert(1)&gt;'],
    ['" onload="x', '&quot; onload=&quot;x'],
    ["it's & that", 'it&#39;s &amp; that'],
    ['a\u0000b\u001b[31mc\u0085d', 'a\ufffdb\ufffd[31mc\ufffdd'],
    ['lone \ud800', 'lone \ufffd'],
    ['line\nand\ttab', 'line\nand\ttab'],
    ['\u202eyadot\u2066 😀', '\ufffdyadot\ufffd 😀'],
  ])('escapes %j', (text, expected) => {
    expect(html`<p title="${text}">${text}</p>`.text).toBe(`<p title="${expected}">${expected}</p>`);
  });

  it('inserts markup, numbers and arrays, and omits undefined and false', () => {
    const items = ['<', 2].map((item) => html`<li>${item}</li>`);
    expect(
      html`<ul>
        ${items}${undefined}${false}${unescapedHtml('<hr>')}
      </ul>`.text.replaceAll(/\s/g, ''),
    ).toBe('<ul><li>&lt;</li><li>2</li><hr></ul>');
  });

  it('does not treat a stringified object with a text field as markup', () => {
    // The `html` tag's types force callers to convert untyped data, such as parsed JSON, to a string. Check that this
    // conversion does not turn a `text` field into markup.
    expect(html`${String({ text: '<b>' })}`.text).toBe('[object Object]');
  });
});
