/** Reads and merges kubeconfig files, as the `clientcmd` package of client-go does. */
import { basename, dirname, resolve } from 'node:path';
import * as z from 'zod';
import { parseValue } from '../../tools/manifests/documents.ts';
import { readText } from '../../tools/manifests/files.ts';

const text = z.string().nullish();
const texts = z.array(z.string()).nullish();
const flag = z.boolean().nullish();

const contextSchema = z.object({ cluster: z.string(), user: text, namespace: text });

const clusterSchema = z.object({
  server: z.string().min(1),
  'proxy-url': text,
  'tls-server-name': text,
  'insecure-skip-tls-verify': flag,
  'disable-compression': flag,
  'certificate-authority': text,
  'certificate-authority-data': text,
  extensions: z.array(z.object({ name: text, extension: z.unknown().optional() })).nullish(),
});

const execSchema = z.object({
  apiVersion: z.enum(['client.authentication.k8s.io/v1', 'client.authentication.k8s.io/v1beta1']),
  command: z.string().min(1),
  args: texts,
  env: z.array(z.object({ name: z.string(), value: text })).nullish(),
  installHint: text,
  provideClusterInfo: flag,
  interactiveMode: z.enum(['Never', 'IfAvailable', 'Always', '']).nullish(),
});

const userSchema = z.object({
  token: text,
  tokenFile: text,
  username: text,
  password: text,
  'client-certificate': text,
  'client-certificate-data': text,
  'client-key': text,
  'client-key-data': text,
  as: text,
  'as-uid': text,
  'as-groups': texts,
  'as-user-extra': z.record(z.string(), z.array(z.string())).nullish(),
  'auth-provider': z.object({ name: z.string(), config: z.record(z.string(), text).nullish() }).nullish(),
  exec: execSchema.nullish(),
});

const entries = z.array(z.looseObject({ name: text })).nullish();
const fileSchema = z.object({ 'current-context': text, contexts: entries, clusters: entries, users: entries });

export type ClusterEntry = z.infer<typeof clusterSchema>;
export type UserEntry = z.infer<typeof userSchema>;
export type ExecEntry = z.infer<typeof execSchema>;

/** A context with its cluster and user. All paths are absolute. */
export interface KubeContext {
  readonly name: string;
  readonly namespace: string | undefined;
  readonly cluster: ClusterEntry;
  readonly user: UserEntry;
}

/**
 * Returns the context `name`, or else the current context, or undefined if none is set. The first file that sets the
 * current context or defines a name takes precedence.
 * @throws An error that names the file if it is invalid, or if the context, its cluster or its user is missing.
 */
export function readContext(files: readonly string[], name: string | undefined): KubeContext | undefined {
  const configs = files.map((file) => ({ file, ...readFile(file) }));
  const find = <T>(type: 'context' | 'cluster' | 'user', wanted: string, schema: z.ZodType<T>): [T, string] => {
    for (const { file, [`${type}s` as const]: list } of configs) {
      const [entry, duplicate] = list?.filter((each) => each.name === wanted) ?? [];
      if (duplicate !== undefined) throw new Error(`kubeconfig ${file}: more than one ${type} is named ${wanted}`);
      if (entry !== undefined)
        return [validate(schema, entry[type] ?? {}, `kubeconfig ${file}: ${type} ${wanted}`), dirname(file)];
    }
    throw new Error(`kubeconfig ${files.join(', ')}: the ${type} ${wanted} does not exist`);
  };
  name ??= configs.map((config) => config['current-context']).find(Boolean) ?? undefined;
  if (name === undefined) return undefined;
  const [context] = find('context', name, contextSchema);
  const [cluster, clusterDir] = find('cluster', context.cluster, clusterSchema);
  const [user, userDir]: [UserEntry, string] = context.user ? find('user', context.user, userSchema) : [{}, ''];
  // A path is relative to the file that contains it. A command without a directory is looked up in PATH.
  cluster['certificate-authority'] &&= resolve(clusterDir, cluster['certificate-authority']);
  for (const key of ['tokenFile', 'client-certificate', 'client-key'] as const)
    user[key] &&= resolve(userDir, user[key]);
  if (user.exec && basename(user.exec.command) !== user.exec.command)
    user.exec.command = resolve(userDir, user.exec.command);
  return { name, namespace: context.namespace || undefined, cluster, user };
}

function readFile(file: string): z.infer<typeof fileSchema> {
  return validate(fileSchema, parseValue(readText(file), file) ?? {}, `kubeconfig ${file}`);
}

/** The messages of zod name the expected type, and never quote the value. */
function validate<T>(schema: z.ZodType<T>, value: unknown, subject: string): T {
  const { data, error } = schema.safeParse(value, { jitless: true });
  if (error === undefined) return data;
  const [{ path, message }] = error.issues as [z.core.$ZodIssue];
  throw new Error([subject, path.join('.'), message].filter(Boolean).join(': '));
}
