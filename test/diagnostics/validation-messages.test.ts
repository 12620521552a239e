import { expect, it } from 'vitest';
import { kinds } from '../../src/machines/index.ts';
import { getCrdForKind } from '../api-server/validation-cases.ts';
import { listFieldConstraints } from '../api-server/validation/schema-constraints.ts';
import { hostileValues } from '../configuration/hostile-values.ts';
import { renderTemplate } from '../support/secret-template.ts';
import { allServices } from '../support/services.ts';

// These tests snapshot the wording of validation errors. Other tests check which rule rejects which value.

const serviceName = `(?:${allServices.map(({ service }) => service.name).join('|')})`;

/**
 * Replaces the names of OpenStack services with a placeholder, so that adding a service does not change the snapshot.
 */
const withoutServiceNames = (text: string): string =>
  text
    .replaceAll(
      new RegExp(`(?<=^|^the |among |add |names are |tag of the )${serviceName}(, ${serviceName})*\\b`, 'g'),
      '<service>',
    )
    .replace(/(?<=^componentReplicas must have only these keys: )[^.]+/, '<components>');

it('reports the expected message for each CRD validation rule', async () => {
  const fieldsByMessage = new Map<string, Set<string>>();
  for (const { path, rules } of kinds.flatMap(({ type }) => listFieldConstraints(getCrdForKind(type.kind)))) {
    for (const { messageExpression = '', message: text = messageExpression } of rules) {
      const message = withoutServiceNames(text);
      const field = withoutServiceNames(path.replace(/\.\*$/, '[*]').split('.').at(-1) ?? '');
      fieldsByMessage.set(message, (fieldsByMessage.get(message) ?? new Set<string>()).add(field));
    }
  }
  const entries = [...fieldsByMessage].map(
    ([message, fields]) => `${[...fields].toSorted().join(', ')}\n  ${message}\n`,
  );
  await expect(entries.toSorted().join('')).toMatchFileSnapshot('__snapshots__/crd-validation-messages.txt');
});

it('reports the expected message for each Secret value that cannot be encoded', async () => {
  const entries = hostileValues.flatMap(({ description, value, rejected }) => {
    const messages = (rejected?.as ?? []).map((as) => {
      try {
        return renderTemplate([{ secret: 'given', key: 'password', encoding: as }], () => value);
      } catch (error) {
        return String(error);
      }
    });
    return [...new Set(messages)].map((message) => `${description}\n  ${message}\n`);
  });
  await expect(entries.join('')).toMatchFileSnapshot('__snapshots__/secret-value-messages.txt');
});
