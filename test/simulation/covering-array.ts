/** Maps the name of each factor to its possible values. */
type Factors = Readonly<Record<string, readonly unknown[]>>;

/** One value for each factor. */
export type Combination<F extends Factors> = { readonly [Name in keyof F]: F[Name][number] };

type Choice = readonly [name: string, value: unknown];

/**
 * Returns combinations in which each two values of different factors occur together at least once. The first
 * combination has the first value of every factor. The search is greedy and deterministic.
 */
export function buildCoveringArray<F extends Factors>(factors: F): Combination<F>[] {
  const choices = Object.entries(factors).map(([name, values]) => values.map((value): Choice => [name, value]));
  let missing = choices.flatMap((own, index) =>
    own.flatMap((first) => choices.slice(index + 1).flatMap((others) => others.map((second) => [first, second]))),
  );
  const missingAfter = (row: readonly Choice[]) => missing.filter((pair) => !pair.every((each) => row.includes(each)));
  const rows: Combination<F>[] = [];
  while (missing[0] !== undefined) {
    let row = missing[0];
    for (const values of choices) {
      if (values.some((value) => row.includes(value))) continue;
      const candidates = values.map((value) => [...row, value]);
      row = candidates.reduce((best, next) => (missingAfter(next).length < missingAfter(best).length ? next : best));
    }
    missing = missingAfter(row);
    rows.push(Object.fromEntries(row) as Combination<F>);
  }
  return rows;
}
