import type { KubeObject } from '../../../kube/object.ts';
import { badRequestError } from '../status-errors.ts';
import { findFieldReader } from './field-labels.ts';
import { matchesTerm } from '../../../kube/node-selector-terms.ts';

export type ObjectPredicate = (object: KubeObject) => boolean;
type Labels = Readonly<Record<string, string>>;

/**
 * Combines the label and field selectors of a list or watch into one predicate. Returns undefined if both are empty.
 */
export function parseListSelectors(
  kind: string,
  options: { labelSelector?: string; fieldSelector?: string },
): ObjectPredicate | undefined {
  const labels = parseLabelSelector(options.labelSelector ?? '');
  const fields = parseFieldSelector(kind, options.fieldSelector ?? '');
  if (labels.length === 0 && fields.length === 0) return undefined;
  return (object) =>
    labels.every((matches) => matches(object.metadata.labels ?? NO_LABELS)) &&
    fields.every((matches) => matches(object));
}

/** Returns true if the object's labels satisfy the `matchLabels` and `matchExpressions` of a LabelSelector. */
export function matchesLabelSelector(object: KubeObject, selector: unknown): boolean {
  const { matchLabels, matchExpressions } = (selector ?? {}) as {
    matchLabels?: Labels;
    matchExpressions?: Parameters<typeof matchesTerm>[0];
  };
  const labels = object.metadata.labels ?? NO_LABELS;
  for (const key in matchLabels) if (labels[key] !== matchLabels[key]) return false;
  return matchesTerm(matchExpressions ?? [], labels);
}

const NO_LABELS: Labels = {};
/** Parses a label selector into one predicate per requirement. Throws the API server's error for invalid syntax. */
function parseLabelSelector(text: string): ((labels: Labels) => boolean)[] {
  const tokens = [...text.matchAll(TOKEN)].map(([, token = '']) => token);
  const requirements: ((labels: Labels) => boolean)[] = [];
  let position = 0;
  const fail = (detail: string): never => {
    throw badRequestError(`unable to parse requirement: ${detail}`);
  };
  const parseIdentifier = (): string => {
    const token = tokens[position++] ?? '';
    return isIdentifier(token) ? token : fail(`found '${token}', expected: identifier`);
  };
  const parseValueList = (): Set<string> => {
    if (tokens[position] !== '(') fail(`found '${tokens[position] ?? ''}' expected: '('`);
    const values = new Set<string>();
    for (position++; tokens[position] !== ')'; position++) {
      const token = tokens[position];
      if (token === undefined) return fail("found '', expected: ',', ')' or identifier");
      if (token !== ',') values.add(token);
      else if (tokens[position - 1] === '(' || tokens[position + 1] === ')' || tokens[position + 1] === ',')
        values.add('');
    }
    position++;
    return values;
  };
  const parseRequirement = (): ((labels: Labels) => boolean) => {
    if (tokens[position] === '!') {
      position++;
      const key = parseIdentifier();
      return (labels) => labels[key] === undefined;
    }
    const key = parseIdentifier();
    const operator = tokens[position];
    if (operator === undefined || operator === ',') return (labels) => labels[key] !== undefined;
    position++;
    switch (operator) {
      case 'in':
      case 'notin': {
        const values = parseValueList();
        return operator === 'in'
          ? (labels) => labels[key] !== undefined && values.has(labels[key])
          : (labels) => labels[key] === undefined || !values.has(labels[key]);
      }
      case '=':
      case '==':
      case '!=': {
        const next = tokens[position];
        const value = next === undefined || next === ',' ? '' : parseIdentifier();
        return operator === '!=' ? (labels) => labels[key] !== value : (labels) => labels[key] === value;
      }
      case '>':
      case '<': {
        const bound = parseIdentifier();
        if (!/^-?\d+$/.test(bound)) fail(`for 'Gt', 'Lt' operators, the value must be an integer`);
        return (labels) => {
          const value = labels[key];
          if (value === undefined || !/^-?\d+$/.test(value)) return false;
          return operator === '>' ? Number(value) > Number(bound) : Number(value) < Number(bound);
        };
      }
      default:
        return fail(`found '${operator}', expected: in, notin, =, ==, !=, gt, lt`);
    }
  };
  while (position < tokens.length) {
    requirements.push(parseRequirement());
    if (position < tokens.length && tokens[position++] !== ',')
      fail(`found '${tokens[position - 1] ?? ''}', expected: ',' or 'end of string'`);
  }
  return requirements;
}

const TOKEN = /\s*(==|!=|[=!<>(),]|[^\s=!<>(),]+)\s*/g;

function isIdentifier(token: string): boolean {
  return token !== '' && !/^[=!<>(),]/.test(token);
}

function parseFieldSelector(kind: string, text: string): ObjectPredicate[] {
  return splitTerms(text).map((term) => {
    const [, field, operator, value] = /^([\w.]+)(==|=|!=)(.*)$/.exec(term) ?? [];
    if (field === undefined) throw badRequestError(`invalid selector: '${text}'; can't understand '${term}'`);
    const read = findFieldReader(kind, field);
    if (read === undefined) throw badRequestError(unknownFieldMessage(kind, field));
    return (object) => (read(object) === value) === (operator !== '!=');
  });
}

function unknownFieldMessage(kind: string, field: string): string {
  if (!METADATA_ONLY_KINDS.has(kind)) return `field label not supported: ${field}`;
  return `"${field}" is not a known field selector: only "metadata.name", "metadata.namespace"`;
}

/**
 * Kinds whose field selectors support only the name and namespace. The API server uses a different "unsupported field"
 * message for these kinds.
 */
const METADATA_ONLY_KINDS = new Set([
  'ConfigMap',
  'DaemonSet',
  'Deployment',
  'Ingress',
  'Lease',
  'NetworkPolicy',
  'PersistentVolumeClaim',
  'PodDisruptionBudget',
  'Role',
  'RoleBinding',
  'ServiceAccount',
  'StatefulSet',
]);

/** Splits at commas outside parentheses. */
function splitTerms(text: string): string[] {
  return text
    .split(/,(?![^(]*\))/)
    .map((term) => term.trim())
    .filter((term) => term !== '');
}
