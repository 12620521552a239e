import type { Writable } from 'node:stream';
import type { KubeClient } from '../kube/client.ts';
import type { Clock } from '../kube/ports.ts';
import type { KindDefinition } from '../machines/engine/kind.ts';
import type { DiagramLayout } from '../web/diagram/geometry.ts';

/** What the program needs of the world. */
export interface CliEnvironment {
  readonly kinds: readonly KindDefinition[];
  readonly diagrams: ReadonlyMap<string, DiagramLayout>;
  readonly connect: (options: {
    kubeconfig?: string;
    context?: string;
  }) => Promise<{ client: KubeClient; namespace: string }>;
  /** Runs kubectl until it ends; resolves to its exit code. */
  readonly kubectl: (args: readonly string[]) => Promise<number>;
  /**
   * Runs kubectl and copies its standard output to `output`, or to that of this process. Resolves to the exit code and the last kilobyte of the
   * output. Rejects if the output cannot be written.
   */
  readonly download: (
    args: readonly string[],
    output?: Writable & { readonly fd: number },
  ) => Promise<{ code: number; tail: string }>;
  /** What kubectl prints, and what it complains of after that. */
  readonly captureKubectl: (args: readonly string[]) => Promise<string>;
  /** Whether a person says yes; false where nobody can be asked. */
  readonly prompt: (question: string) => Promise<boolean>;
  /** Whether a page of ours is there. */
  readonly isWebUiReachable: (url: string) => Promise<boolean>;
  readonly clock: Clock;
  readonly print: (text: string) => void;
  /** Whether a person sees what is printed; else it goes into a file or another program. */
  readonly isTerminal: boolean;
  readonly printError: (text: string) => void;
}
