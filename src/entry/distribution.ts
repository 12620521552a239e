/**
 * Where the files and programs of the project are, and which commands start them. A clone runs the source files. The npm
 * package runs compiled files, because Node.js does not run TypeScript in `node_modules`.
 */
import { homedir } from 'node:os';
import { isAbsolute, join, relative } from 'node:path';

interface Distribution {
  /** The scripts of the operator, and of the process that computes a plan. */
  readonly operator: string;
  readonly planner: string;
  /** The directory that contains `kubectl-openstack`. */
  readonly pluginDirectory: string;
  readonly logDirectory: string;
  /** What the user types. `flagSeparator` stands between a command and its flags. */
  readonly commands: Readonly<Record<'sandbox' | 'quickstart' | 'serverQuickstart' | 'removeQuickstart', string>>;
  readonly flagSeparator: string;
}

/** Both this file and the compiled files are two levels below the root. */
export const projectRoot: string = join(import.meta.dirname, '../..');

const stateHome = process.env['XDG_STATE_HOME'] ?? '';

const clone: Distribution = {
  operator: join(projectRoot, 'src/entry/operator.ts'),
  planner: join(projectRoot, 'src/entry/plan.ts'),
  pluginDirectory: join(projectRoot, 'bin'),
  logDirectory: join(projectRoot, 'dist'),
  commands: {
    sandbox: 'npm start',
    quickstart: 'npm run quickstart',
    serverQuickstart: 'npm run quickstart:server',
    removeQuickstart: 'npm run quickstart:remove',
  },
  flagSeparator: ' --',
};

const npmPackage: Distribution = {
  operator: join(projectRoot, 'dist/operator.js'),
  planner: join(projectRoot, 'dist/plan.js'),
  pluginDirectory: join(projectRoot, 'dist'),
  // The directory of a global package is read-only.
  logDirectory: join(isAbsolute(stateHome) ? stateHome : join(homedir(), '.local/state'), 'openstack-operator'),
  commands: {
    sandbox: 'openstack-operator sandbox',
    quickstart: 'openstack-operator quickstart',
    serverQuickstart: 'openstack-operator quickstart server',
    removeQuickstart: 'openstack-operator quickstart remove',
  },
  flagSeparator: '',
};

export const distribution: Distribution = import.meta.filename.endsWith('.ts') ? clone : npmPackage;

/** Returns the path of a file of the project, such as a sample. It is relative if the file is below the working directory. */
export function projectFile(name: string): string {
  const path = join(projectRoot, name);
  const relativePath = relative('.', path);
  return relativePath.startsWith('..') ? path : relativePath;
}
