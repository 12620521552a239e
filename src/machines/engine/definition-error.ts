/** Returns the error for an inconsistent kind or workflow, which is a programming error. */
export function definitionError(problem: string): Error {
  return new Error(`Invalid kind definition in the operator's source code: ${problem}`);
}

export function findDuplicate(names: readonly string[]): string | undefined {
  return names.find((name, index) => names.indexOf(name) !== index);
}
