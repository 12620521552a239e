import type { KubeObject } from '../../src/kube/object.ts';

/**
 * Returns the decoded values in the generated Secrets, except values shorter than 12 characters. Config Secrets are
 * skipped, because their passwords are copies of these values.
 */
export function generatedSecretValues(secrets: readonly KubeObject[]): string[] {
  const values = secrets
    .filter(({ metadata }) => !metadata.name.endsWith('-config'))
    .flatMap((secret) => Object.entries((secret['data'] ?? {}) as Record<string, string>))
    .map(([, value]) => Buffer.from(value, 'base64').toString());
  return [...new Set(values)].filter((value) => value.length >= 12);
}

/** Returns true if `text` contains one of the secrets in plain, URL-encoded or base64 form. */
export function containsSecretValue(text: string, secrets: readonly string[]): boolean {
  return secrets.some((secret) =>
    [secret, encodeURIComponent(secret), Buffer.from(secret).toString('base64').replace(/=+$/, '')].some((form) =>
      text.includes(form),
    ),
  );
}
