import type { PolicyRule } from './rbac.ts';

/** The admission operations of each RBAC verb. A server-side apply that creates an object also needs `create`. */
const operationsByVerb: Readonly<Record<string, string>> = {
  create: 'CREATE',
  update: 'UPDATE',
  patch: 'UPDATE',
  delete: 'DELETE',
  deletecollection: 'DELETE',
};

/**
 * Fills each block between `# BEGIN` and `# END` in the YAML text of admission policies with `resourceRules` that match
 * every write that the RBAC rules allow.
 *
 * The status is left out, so that the operator can report a denied write. `finalizers` is only a permission, and no
 * request goes to that subresource.
 */
export function updateAccountPolicy(text: string, rules: readonly PolicyRule[]): string {
  const lines = rules.flatMap(({ apiGroups, resources, verbs }) => {
    const operations = [...new Set(verbs.flatMap((verb) => operationsByVerb[verb] ?? []))];
    const matched = resources.filter((name) => !/\/(status|finalizers)$/.test(name));
    if (operations.length === 0 || matched.length === 0) return [];
    return [
      `- apiGroups: ['${apiGroups.join("', '")}']`,
      `  apiVersions: ['*']`,
      `  operations: [${operations.join(', ')}]`,
      '  resources:',
      ...matched.map((name) => `    - ${name}`),
    ];
  });
  return text.replaceAll(
    /^( *)(# BEGIN.*)\n[^]*?# END$/gm,
    (_, indent: string, begin: string) => indent + [begin, ...lines, '# END'].join(`\n${indent}`),
  );
}
