/** The Python programs that run in Pods, with the modules that they import (ADR 22). */

/** The directory in which a container has its programs. Python finds the modules of a program next to it. */
export const programDirectory = '/opt/operator';

/** The path of a program in a container. A container gets each program whose path occurs in its spec. */
export type PythonProgram = `${typeof programDirectory}/${string}.py`;

/** The start of the Pod annotations that carry the files. */
export const programAnnotationPrefix = 'python.operator/';

export interface ProgramFile {
  /** The path below `programDirectory`. */
  readonly path: string;
  readonly annotation: string;
  readonly text: string;
}

const filesByAnnotation = new Map<string, ProgramFile>();
const filesByProgram = new Map<string, readonly ProgramFile[]>();
const programPattern = new RegExp(String.raw`${programDirectory}/[\w/]+\.py`, 'g');

function registerFile([path, text]: [string, string]): ProgramFile {
  const annotation = programAnnotationPrefix + path.replaceAll('/', '.');
  const file = filesByAnnotation.get(annotation) ?? { path, annotation, text };
  if (file.text !== text) throw new Error(`Two Python files have the name ${path}. Rename one of them`);
  filesByAnnotation.set(annotation, file);
  return file;
}

/** Makes a program available to Pods. `texts` has the text of each file by its path, and starts with the program. */
export function registerProgram(texts: Readonly<Record<string, string>>): PythonProgram {
  const [path = ''] = Object.keys(texts);
  const program = `${programDirectory}/${path.replace(/\.py$/, '')}.py` as const;
  filesByProgram.set(program, Object.entries(texts).map(registerFile));
  return program;
}

/** Returns the files of all programs whose paths occur in `text`. */
export function listProgramFiles(text: string): ProgramFile[] {
  return [...new Set(text.match(programPattern)?.flatMap((program) => filesByProgram.get(program) ?? []))];
}

/** Returns `text`. If the annotation carries that text, the result is the operator's copy, which needs no memory. */
export function shareProgramText(annotation: string, text: string): string {
  const known = filesByAnnotation.get(annotation)?.text;
  return known === text ? known : text;
}

/** Returns the environment with which a container gets a module that its command does not name, and can import it. */
export function importableEnv(module: PythonProgram): Record<string, string> {
  const name = module.slice(module.lastIndexOf('/') + 1, -'.py'.length);
  return { PYTHONPATH: programDirectory, [`MODULE_${name.toUpperCase()}`]: module };
}
