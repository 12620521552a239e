/** Reads the typed results of the programs in Pods. */

import * as z from 'zod';
import { isObject } from '../../../kube/difference.ts';
import { parseJson, type Checkpoint } from '../../engine/checkpoint.ts';
import type { CachedPod, RenderContext } from '../../engine/render-context.ts';
import type { Termination } from '../../engine/termination.ts';
import { listComponentPods } from './pods.ts';
import { asset } from '../../engine/asset.ts';
import type { ResultMessage } from '../../../kube/result-message.ts';

type Scope = RenderContext<unknown>;

/** Defines the shell function `report_result`. Python programs import `pods.result` instead. */
export const reportResultScript = asset(import.meta.url, 'scripts/report_result.sh');

/** What a container has reported when it last exited. */
export interface ProgramResult<Params> {
  readonly outcome: ResultMessage['outcome'];
  readonly code: string;
  readonly params: Params;
  /** The redacted free text. If `isWithheld` is true, it is empty or says why the text is missing. */
  readonly message: string;
  readonly isWithheld: boolean;
  readonly container: { readonly name: string; readonly image: string; readonly isReady: boolean };
}

/** The readers of one type of result. Each ignores a result whose `params` do not match the schema. */
export interface ResultType<Params> {
  /** Returns the results of a Pod's containers, including its init containers. */
  readonly list: (pod: CachedPod) => ProgramResult<Params>[];
  readonly ofContainer: (pod: CachedPod | undefined, name: string) => ProgramResult<Params> | undefined;
  /** Returns the `params` with which the existing Pod of the Job `id` has passed. */
  readonly ofJob: (scope: Scope, id: string) => Params | undefined;
  /** Returns the saved `params` of the last successful run of the Job `id`, by default from the resource's checkpoint. */
  readonly read: (scope: Scope, id: string, saved?: SavedResults) => Params | undefined;
}

/** A checkpoint or a patch of it. */
interface SavedResults {
  readonly jobOutputs?: Readonly<Partial<Checkpoint['jobOutputs']>>;
}

/**
 * Declares the `params` of a result. They reach the status without redaction, so a pattern must never match the value of
 * a Secret.
 *
 * @throws If the schema admits arbitrary text.
 */
export function defineResult<Shape extends z.ZodRawShape>(shape: Shape): ResultType<z.output<z.ZodObject<Shape>>> {
  const schema = z.object(shape);
  if (admitsFreeText(z.toJSONSchema(schema, { io: 'input' })))
    throw new Error(`Each string in the result { ${Object.keys(shape).join(', ')} } needs a pattern or an enum`);
  const list = ({ status }: CachedPod) =>
    [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])].flatMap((container) => {
      const { name, image, ready, state, lastState } = container;
      const { result, message = '', isWithheld }: Termination = state?.terminated ?? lastState?.terminated ?? {};
      const params = result && schema.safeParse(result.params ?? {}).data;
      if (result === undefined || params === undefined) return [];
      const text = { message: message.trim(), isWithheld: isWithheld === true };
      const { outcome, code = '' } = result;
      return [{ outcome, code, params, ...text, container: { name, image, isReady: ready } }];
    });
  const ofContainer = (pod: CachedPod | undefined, name: string) =>
    pod && list(pod).find(({ container }) => container.name === name);
  return {
    list,
    ofContainer,
    ofJob: (scope, id) =>
      listComponentPods(scope, id)
        .map((pod) => ofContainer(pod, id))
        .find((result) => result?.outcome === 'passed')?.params,
    read: (scope, id, { jobOutputs } = scope.checkpoint) => {
      const text = jobOutputs?.[id];
      if (text === undefined) return undefined;
      return schema.safeParse(
        text.startsWith('{') ? parseJson(text) : scope.operator.convertResult?.(id, 0, text)?.params,
      ).data;
    },
  };
}

function admitsFreeText(schema: unknown): boolean {
  if (!isObject(schema)) return false;
  const { type, properties, items, propertyNames, additionalProperties, anyOf = [], oneOf = [], prefixItems } = schema;
  const options = [anyOf, oneOf].flat();
  if ([type ?? 'string'].flat().includes('string') && options.length === 0)
    return !['pattern', 'enum', 'const'].some((keyword) => keyword in schema);
  const fields = isObject(properties) ? Object.values(properties) : [];
  return [fields, options, prefixItems, items, propertyNames, additionalProperties].flat().some(admitsFreeText);
}

/** The result of a program that has found a problem. `index` selects an entry of the program's input. */
export const failureResult = defineResult({ index: z.int().min(0).default(0) });
export type Failure = ProgramResult<{ readonly index: number }>;

/** Returns the entry of a table for a code that a program has reported. */
export function selectByCode<Value>(
  table: Readonly<Record<string, Value>> | undefined,
  code: string,
): Value | undefined {
  return table !== undefined && Object.hasOwn(table, code) ? table[code] : undefined;
}
