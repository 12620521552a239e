/** The project's own Oxlint rules. `oxlint.config.ts` selects their files. */
import { dirname, join, relative, resolve } from 'node:path';
import type { RuleTester } from 'oxlint/plugins-dev';
import { explainForbiddenImport } from './layers.ts';

type Rule = Parameters<RuleTester['run']>[1];

const src = join(import.meta.dirname, '../../src');

const layers: Rule = {
  create: (context) => ({
    'ImportDeclaration > Literal, ImportExpression > Literal, ExportNamedDeclaration > Literal, ExportAllDeclaration > Literal':
      (node) => {
        if (node.type !== 'Literal' || typeof node.value !== 'string' || !/^\..*\.ts$/.test(node.value)) return;
        const target = resolve(dirname(context.filename), node.value);
        const reason = explainForbiddenImport(relative(src, context.filename), relative(src, target));
        if (reason !== undefined) context.report({ node, message: `${reason}. See scripts/lint/layers.ts.` });
      },
  }),
};

const noObserveWrapper: Rule = {
  create: (context) => ({
    'MemberExpression[computed=false][property.name="observe"], Property[computed=false][key.name="observe"]': (node) =>
      context.report({
        node,
        message: 'Do not call or define `observe` here. Declare a gate, or use a building block of machines/resources.',
      }),
  }),
};

export default { meta: { name: 'project' }, rules: { layers, 'no-observe-wrapper': noObserveWrapper } };
