import type { Writable } from 'node:stream';
import type { KubeClient } from '../kube/client.ts';
import type { Clock } from '../kube/clock.ts';
import type { KindDefinition } from '../machines/engine/kind.ts';

/** The external dependencies of the kubectl plugin: cluster access, kubectl, the terminal and the clock. */
export interface CliEnvironment {
  readonly kinds: readonly KindDefinition[];
  readonly connect: (options: {
    kubeconfig?: string | undefined;
    context?: string | undefined;
  }) => Promise<{ client: KubeClient; namespace: string }>;
  /** Runs kubectl with the standard streams of this process, and resolves to its exit code. */
  readonly kubectl: (args: readonly string[]) => Promise<number>;
  /**
   * Runs kubectl and copies its standard output to `output`, which defaults to this process's standard output. Resolves
   * to the exit code and the last kilobyte of the output. Rejects if the output cannot be written.
   */
  readonly download: (
    args: readonly string[],
    output?: Writable & { readonly fd: number },
  ) => Promise<{ code: number; tail: string }>;
  /** Runs kubectl and resolves to its standard output followed by its standard error. */
  readonly captureKubectl: (args: readonly string[]) => Promise<string>;
  /** Prompts for confirmation. Resolves to false if the user declines or standard input is not a terminal. */
  readonly prompt: (question: string) => Promise<boolean>;
  /** Resolves to true if the operator's web UI responds at `url`. */
  readonly isWebUiReachable: (url: string) => Promise<boolean>;
  readonly clock: Clock;
  readonly print: (text: string) => void;
  /** True if standard output is a terminal, and false if it is redirected to a file or a pipe. */
  readonly isTerminal: boolean;
  readonly printError: (text: string) => void;
}
