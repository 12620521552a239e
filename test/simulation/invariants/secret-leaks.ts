import type { KubeObject } from '../../../src/kube/object.ts';
import {
  parseOwnerAnnotation,
  writeVerbs,
  type InvariantChecker,
  type InvariantContext,
} from '../invariant-context.ts';

/**
 * Checks invariant I9: the operator writes secret values only to the data of Secrets. They must not appear in the log
 * or in any other write, even in encoded form.
 */
export function createSecretLeakChecker(ctx: InvariantContext, log: readonly string[]): InvariantChecker {
  const secrets = new Map<string, string>();
  let scanned = 0;

  const recordSecretValues = (object: KubeObject): void => {
    // Collects secret values only from Secrets that hold raw passwords or keys. Secrets with rendered configuration
    // files are skipped, because most of their content is not secret.
    const isRaw = (object.metadata.ownerReferences ?? []).length === 0 && !object.metadata.name.endsWith('-config');
    if (!isRaw && parseOwnerAnnotation(object) !== undefined) return;
    for (const [key, value] of Object.entries((object['data'] ?? {}) as Record<string, string>)) {
      const text = Buffer.from(value, 'base64').toString('latin1');
      if (text.length < 8) continue;
      for (const encoded of [text, value, value.replaceAll('=', ''), encodeURIComponent(text)])
        secrets.set(encoded, `${object.metadata.name}/${key}`);
    }
  };
  const scan = (text: string, location: string): void => {
    for (const [encoded, name] of secrets) {
      if (text.includes(encoded)) ctx.reportViolation('I9', `the value of Secret ${name} is in ${location}`);
    }
  };

  return {
    onObjectChanged: ({ type, object }) => {
      if (object.kind === 'Secret' && type !== 'DELETED') recordSecretValues(object);
    },
    onRequestSent: ({ verb, type, name, body }) => {
      if (!writeVerbs.includes(verb) || type.kind === 'Lease') return;
      const { data: _1, stringData: _2, ...rest } = (body ?? {}) as Record<string, unknown>;
      scan(JSON.stringify(type.kind === 'Secret' ? rest : (body ?? '')), `${verb} ${type.kind}/${name}`);
    },
    onRunEnd: () => {
      scan(log.slice(scanned).join('\n'), 'the log');
      scanned = log.length;
    },
  };
}
