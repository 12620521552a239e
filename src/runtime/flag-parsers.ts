/** The parsers of flags that every operator has. They throw `InvalidArgumentError`. */
import { InvalidArgumentError, Option } from 'commander';

/** Returns an argument parser that accepts integers of at least `minimum`. */
export function integerParser(minimum: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (Number.isInteger(value) && value >= minimum) return value;
    throw new InvalidArgumentError(`The value must be an integer of at least ${minimum}.`);
  };
}

/**
 * Parses a comma-separated list of allowed image prefixes. Each entry must include its registry, because the admission
 * policy compares the list with fully qualified image names.
 */
export function parseImageList(text: string): string[] {
  const list = text.split(',').flatMap((entry) => entry.trim() || []);
  const invalid = list.find((entry) => !/^([^/.:]*[.:][^/]*|localhost)(\/[^/\s]+)*$/.test(entry));
  if (invalid === undefined) return list;
  throw new InvalidArgumentError(
    `'${invalid}' must be an image or an image prefix that includes the registry, such as registry.example.com/team.`,
  );
}

export const ipFamilyOption = new Option(
  '--ip-family <family>',
  "Primary IP family of the cluster's Services. In a Pod, defaults to the family of the API server's Service. Otherwise, defaults to IPv4.",
).choices(['IPv4', 'IPv6']);
