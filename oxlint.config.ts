import { defineConfig, type OxlintOverride } from 'oxlint';

/** Applies `rules` to the files that are not tests. */
const forSources = (files: string[], rules: NonNullable<OxlintOverride['rules']>): OxlintOverride => ({
  files,
  excludeFiles: ['**/*.test.ts'],
  rules,
});

const xstate = { regex: '^xstate(/|$)', message: 'Only the engine, the effects and the library may import xstate.' };
const node = { regex: '^node:', message: 'This folder is pure, so it must not import a module of Node.js.' };
const forbidPackages = (files: string[], ...patterns: (typeof node)[]): OxlintOverride =>
  forSources(files, { 'no-restricted-imports': ['error', { patterns }] });

export default defineConfig({
  plugins: ['typescript', 'unicorn', 'import', 'promise', 'node'],
  jsPlugins: ['./scripts/lint/plugin.ts'],
  categories: {
    correctness: 'error',
    suspicious: 'error',
    perf: 'error',
  },
  rules: {
    'typescript/no-floating-promises': 'error',
    'typescript/no-misused-promises': 'error',
    'typescript/await-thenable': 'error',
    'typescript/switch-exhaustiveness-check': 'error',
    'typescript/no-explicit-any': 'error',
    complexity: ['error', { max: 20, variant: 'modified' }],
    'no-console': 'error',
    eqeqeq: 'error',
    'no-await-in-loop': 'off',
    'no-shadow': 'off',
    'no-underscore-dangle': 'off',
    'typescript/no-unsafe-type-assertion': 'off',
    'typescript/no-unsafe-class-instance-assignment': 'off',
    'typescript/consistent-return': 'off',
    'unicorn/no-array-sort': 'off',
    'unicorn/consistent-function-scoping': 'off',
    'unicorn/prefer-add-event-listener': 'off',
    'import/no-unassigned-import': 'off',
    'import/no-named-as-default-member': 'off',
    'no-restricted-globals': [
      'error',
      { name: 'setTimeout', message: 'Use the injected Clock.' },
      { name: 'setInterval', message: 'Use the injected Clock.' },
      { name: 'setImmediate', message: 'Use the injected Clock.' },
      { name: 'performance', message: 'Use the injected Clock.' },
      { name: 'crypto', message: 'Use the injected random source.' },
    ],
    'no-restricted-properties': [
      'error',
      { object: 'Date', property: 'now', message: 'Use the injected Clock.' },
      { object: 'Math', property: 'random', message: 'Use the injected random source.' },
    ],
    'typescript/no-base-to-string': 'off',
    'typescript/no-misused-spread': 'off',
    'typescript/restrict-template-expressions': 'off',
    'import/no-cycle': ['error', { ignoreTypes: false }],
    'typescript/no-unnecessary-type-assertion': 'off',
    'no-unused-vars': [
      'error',
      {
        args: 'after-used',
        argsIgnorePattern: '^_',
        varsIgnorePattern: '^_',
        ignoreRestSiblings: true,
      },
    ],
    'unicorn/no-array-reverse': 'off',
    'unicorn/prefer-set-has': 'off',
    'promise/always-return': 'off',
    'unicorn/prefer-array-flat-map': 'off',
    'no-control-regex': 'off',
    'unicorn/no-useless-collection-argument': 'off',
    'typescript/require-array-sort-compare': 'off',
  },
  overrides: [
    {
      files: ['**/*.test.ts', 'test/**', 'bench/**', 'scripts/**', 'cluster/**', 'findings/**'],
      rules: { complexity: 'off' },
    },
    {
      files: [
        'src/runtime/system.ts',
        'src/kube/virtual-clock.ts',
        'src/runtime/server/metrics.ts',
        'scripts/**',
        'bench/**',
        'test/**',
        '**/*.test.ts',
        'src/entry/operator.ts',
        'src/runtime/server/http.ts',
        'src/runtime/server/log.ts',
      ],
      rules: {
        'no-restricted-globals': 'off',
        'no-restricted-properties': 'off',
        'no-console': 'off',
      },
    },
    { files: ['src/entry/quickstart.ts', 'src/tools/quickstart/**'], rules: { 'no-console': 'off' } },
    {
      files: ['src/tools/web/client/**'],
      rules: {
        'no-restricted-globals': 'off',
        'no-restricted-properties': 'off',
        'no-console': 'off',
      },
    },

    forSources(['src/**'], { 'project/layers': 'error' }),
    forbidPackages(['src/{entry,kube,runtime,tools}/**'], xstate),
    forbidPackages(['src/machines/**', 'src/tools/diagnosis/**'], xstate, node),
    forbidPackages(['src/machines/engine/**'], node),
    forSources(['src/machines/openstack/**'], { 'project/no-observe-wrapper': 'error' }),
  ],
  ignorePatterns: ['src/tools/web/generated', 'dist', '/lib', 'node_modules', 'cluster/go'],
});
