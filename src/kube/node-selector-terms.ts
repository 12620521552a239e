/** Translates label selectors to the terms of a node affinity. A node matches if it meets all requirements of any term. */

interface Requirement {
  readonly key: string;
  readonly operator: keyof typeof oppositeOperators;
  readonly values?: string[];
}

export interface LabelSelector {
  readonly matchLabels?: Readonly<Record<string, string>> | undefined;
  readonly matchExpressions?:
    readonly (Omit<Requirement, 'values'> & { readonly values?: string[] | undefined })[] | undefined;
}

const oppositeOperators = { In: 'NotIn', NotIn: 'In', Exists: 'DoesNotExist', DoesNotExist: 'Exists' } as const;

/** Returns the term that matches the same nodes as the selector. */
export function toTerm({ matchLabels = {}, matchExpressions = [] }: LabelSelector): Requirement[] {
  return [
    ...Object.entries(matchLabels)
      .toSorted(([a], [b]) => (a < b ? -1 : 1))
      .map(([key, value]): Requirement => ({ key, operator: 'In', values: [value] })),
    // The API server does not store an empty list of values.
    ...matchExpressions.map(({ key, operator, values = [] }) => ({
      key,
      operator,
      ...(values.length > 0 && { values }),
    })),
  ];
}

/** Returns true if the labels meet all requirements of a term. The operators `Gt` and `Lt` always match. */
export function matchesTerm(
  term: readonly (Omit<Requirement, 'operator'> & { readonly operator: string })[],
  labels: Readonly<Record<string, string>> = {},
): boolean {
  return term.every(({ key, operator, values = [] }) => {
    const value = labels[key];
    const isListed = value !== undefined && values.includes(value);
    return (
      { In: isListed, NotIn: !isListed, Exists: value !== undefined, DoesNotExist: value === undefined }[operator] ??
      true
    );
  });
}

/**
 * Returns the terms that match exactly the nodes that none of the selectors matches. The list is empty if no such node
 * can exist. Returns undefined if a step needs more than `maxTerms` terms. Their number stays small if the selectors
 * share their label keys, but otherwise grows exponentially.
 */
export function negateSelectors(selectors: readonly LabelSelector[], maxTerms: number): Requirement[][] | undefined {
  let terms: Requirement[][] = [[]];
  for (const excluded of selectors.map(toTerm)) {
    terms = terms.flatMap((term) => subtract(term, excluded));
    if (terms.length > maxTerms) return undefined;
  }
  return terms;
}

/** Returns disjoint terms for the nodes that match `term` but not `excluded`, by the first requirement that they fail. */
function subtract(term: Requirement[], excluded: readonly Requirement[]): Requirement[][] {
  if (!excluded.every(({ key }) => isSatisfiable([...term, ...excluded], key))) return [term];
  const terms: Requirement[][] = [];
  const met = [...term];
  for (const requirement of excluded) {
    const failing = [...met, { ...requirement, operator: oppositeOperators[requirement.operator] }];
    if (!isSatisfiable(failing, requirement.key)) continue;
    terms.push(failing);
    met.push(requirement);
  }
  return terms;
}

/** Returns true if a value of the label `key`, or its absence, meets all requirements for that label. */
function isSatisfiable(term: readonly Requirement[], key: string): boolean {
  const requirements = term.filter((each) => each.key === key);
  const { In, NotIn = [], Exists, DoesNotExist } = Object.groupBy(requirements, ({ operator }) => operator);
  if (DoesNotExist !== undefined) return In === undefined && Exists === undefined;
  if (In === undefined) return true;
  const allowed = In.map(({ values }) => new Set(values));
  const denied = new Set(NotIn.flatMap(({ values = [] }) => values));
  return (In[0]?.values ?? []).some((value) => !denied.has(value) && allowed.every((each) => each.has(value)));
}
