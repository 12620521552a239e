import { Document, visit } from 'yaml';
import { escapeControlCharacters } from '../../kube/sanitize.ts';

const escapeLines = (text: string): string => text.replaceAll(/[^\n]+/g, escapeControlCharacters);

/** Serializes a value as YAML that kubectl reads back unchanged. Characters that control a terminal are escaped. */
export function toYaml(value: unknown): string {
  const document = new Document(value, { version: '1.1' });
  visit(document, {
    Scalar(_, scalar) {
      // Only a double-quoted string can contain an escape sequence.
      if (typeof scalar.value === 'string' && escapeLines(scalar.value) !== scalar.value) scalar.type = 'QUOTE_DOUBLE';
    },
  });
  return escapeLines(document.toString({ lineWidth: 0, doubleQuotedAsJSON: true }));
}
