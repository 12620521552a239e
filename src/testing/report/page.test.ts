import { describe, expect, it } from 'vitest';
import { guestbook } from '../../../examples/guestbook.ts';
import type { KubeObject } from '../../kube/object.ts';
import { renderTestReport } from './page.ts';
import type { ObjectChange } from './trace.ts';

const toBase64 = (text: string): string => Buffer.from(text).toString('base64');
const write = (type: ObjectChange['type'], kind: string, name: string, content: object = {}, at = 0): ObjectChange => {
  const object: KubeObject = { apiVersion: 'v1', kind, metadata: { namespace: 'default', name }, ...content };
  return { type, object, actor: 'operator', at };
};
const render = (changes: readonly ObjectChange[], text = 'a fault', message = text): string =>
  renderTestReport({
    kind: guestbook,
    description: text,
    failure: {
      messages: [message],
      trace: { actions: [{ text, position: 0 }], changes: [write('ADDED', 'Guestbook', 'book'), ...changes] },
    },
  });

describe('a test report', () => {
  it('contains no Secret value, even if the operator leaks one', () => {
    const [old, current, pin, keyLine] = ['Old"Pass&word1', 'new-password-22', '9x4q7', 'MIIEvQIBADANBgkqhkiG9w0BAQEF'];
    const key = `-----BEGIN PRIVATE KEY-----\n${keyLine}\n-----END PRIVATE KEY-----\n`;
    const report = render(
      [
        write('ADDED', 'Secret', 'book-password', { data: { password: toBase64(old) } }),
        write('MODIFIED', 'Secret', 'book-password', {
          data: { password: toBase64(current), pin: toBase64(pin), 'tls.key': toBase64(key) },
        }),
        write('ADDED', 'ConfigMap', 'book-config'),
        write('MODIFIED', 'ConfigMap', 'book-config', { data: { url: `user=book ${current}`, key } }),
      ],
      `the test sends ${toBase64(current)}`,
      `the status contains ${JSON.stringify(old)}`,
    );
    expect(report).toContain('data.pin');
    expect(report).toContain('user=book ***');
    for (const value of ['word1', toBase64(old), current, toBase64(current), pin, toBase64(pin), keyLine])
      expect(report).not.toContain(value);
  });

  it('escapes the text of the test and of the objects', () => {
    const markup = '<img src=x>';
    const changes = [
      write('ADDED', 'ConfigMap', `book${markup}`),
      write('MODIFIED', 'ConfigMap', `book${markup}`, { data: { [markup]: markup } }),
    ];
    const report = render(changes, markup);
    expect(report).toContain('&lt;img src=x&gt;');
    expect(report).not.toContain(markup);
  });

  it('keeps the actions of the test and the latest steps of a long run', () => {
    const report = render(
      Array.from({ length: 500 }, (_, index) => write('ADDED', 'Job', `other-${index}`, {}, index)),
    );
    expect(report.match(/<li class="by-operator">/g)).toHaveLength(200);
    expect(report.match(/<li class="by-test">/g)).toHaveLength(1);
    expect(report).toContain('Job/other-499');
  });
});
