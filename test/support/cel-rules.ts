import { readFileSync } from 'node:fs';
import { parseAllDocuments } from 'yaml';

/** A validation rule of a CRD or of a ValidatingAdmissionPolicy. */
export interface CelRule {
  readonly expression: string;
  readonly message?: string | undefined;
  readonly messageExpression?: string | undefined;
}

/** Returns the rule whose CEL expression contains or matches `part`. Throws unless exactly one rule does. */
export function findCelRule(rules: readonly CelRule[], part: string | RegExp): CelRule {
  const [found, ...others] = rules.filter(({ expression }) =>
    typeof part === 'string' ? expression.includes(part) : part.test(expression),
  );
  if (found === undefined) throw new Error(`no rule matches ${part}`);
  if (others.length > 0) throw new Error(`${others.length + 1} rules match ${part}`);
  return found;
}

/**
 * Returns a regular expression for a CEL rule's error message. Only the message identifies which rule failed. The
 * dynamic parts of a `messageExpression` match any text.
 */
export function celMessagePattern({ expression, message, messageExpression = '' }: CelRule): RegExp {
  const literals = [...messageExpression.matchAll(/(['"])((?:\\.|(?!\1).)*)\1/g)].map(([, , text = '']) =>
    text.replaceAll(/\\(.)/g, '$1'),
  );
  const parts = message === undefined ? literals : [message];
  if (parts.length === 0) throw new Error(`the rule has no message: ${expression}`);
  return new RegExp(parts.map((part) => RegExp.escape(part)).join('.*'));
}

/** Returns the validations of all ValidatingAdmissionPolicies in a YAML file. */
export function readPolicyRules(path: string): CelRule[] {
  return parseAllDocuments(readFileSync(path, 'utf8')).flatMap(
    (document) => (document.toJS() as { spec: { validations?: CelRule[] } }).spec.validations ?? [],
  );
}
