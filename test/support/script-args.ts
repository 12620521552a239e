import { readFileSync } from 'node:fs';
import { parseArgs, type ParseArgsConfig } from 'node:util';

/**
 * Parses the command line of a benchmark or test script. The comment at the top of the script is its help text. Prints
 * that text and exits for `--help` (exit code 0) and for invalid arguments (exit code 2).
 */
export function parseScriptArgs<Config extends ParseArgsConfig>(config: Config): ReturnType<typeof parseArgs<Config>> {
  if (process.argv.includes('--help')) {
    const names = Object.keys(config.options ?? {}).map((name) => `--${name}`);
    console.log(`${readHelpText()}\n\nAll options: ${names.join(', ')}`);
    process.exit(0);
  }
  try {
    return parseArgs(config);
  } catch (error) {
    return exitWithHelp((error as Error).message);
  }
}

/** Prints `problem` and the help text of the running script, and exits with code 2. */
export function exitWithHelp(problem: string): never {
  console.error(`${problem}\n\n${readHelpText()}`);
  process.exit(2);
}

function readHelpText(): string {
  const comment = /^\/\*\*\n(.*?)\n \*\//s.exec(readFileSync(process.argv[1] ?? '', 'utf8'))?.[1] ?? '';
  return comment.replaceAll(/^ \* ?/gm, '');
}
