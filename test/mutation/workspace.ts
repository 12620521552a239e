import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { applyMutation, type FileContentsByPath, type Mutation } from './mutation.ts';

/** A temporary copy of the working tree, without the files that Git ignores. All paths are absolute. */
export class MutationWorkspace {
  readonly root = realpathSync(mkdtempSync(join(tmpdir(), 'mutation-')));
  readonly #sources = new Map<string, string>();
  readonly #tests = new Map<string, string>();

  constructor() {
    const listed = execFileSync('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], {
      encoding: 'utf8',
    });
    for (const file of listed.split('\0').filter((name) => name !== 'node_modules' && existsSync(name))) {
      const path = join(this.root, file);
      cpSync(file, path, { recursive: true, verbatimSymlinks: true });
      if (!/\.(py|sh)$/.test(file)) continue;
      if (file.startsWith('test/')) this.#tests.set(path, readFileSync(path, 'utf8'));
      else if (file.startsWith('src/')) this.#sources.set(path, readFileSync(path, 'utf8'));
    }
  }

  /**
   * Returns the changed files of a mutation without writing them. Throws unless each pattern matches the source exactly
   * once.
   */
  mutate(mutation: Mutation): FileContentsByPath {
    return applyMutation(this.#sources, mutation);
  }

  /** Writes the changed source files, runs `action` and restores the files. */
  async withChanges<T>(changes: FileContentsByPath, action: () => Promise<T>): Promise<T> {
    for (const [path, text] of changes) writeFileSync(path, text);
    try {
      return await action();
    } finally {
      for (const [path, text] of this.#sources) if (changes.has(path)) writeFileSync(path, text);
    }
  }

  /** Returns true if a fault of the Galera simulator has the comment `detects-mutation: <id>`. */
  hasMarkedFaults(id: string): boolean {
    return this.#tests.values().some((text) => text.includes(`detects-mutation: ${id}\n`));
  }

  remove(): void {
    rmSync(this.root, { recursive: true });
  }
}
