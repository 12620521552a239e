import { Builtin } from '../../../kube/object.ts';
import { getBySuffix, type RenderContext } from '../../engine/render-context.ts';
import { Annotation } from '../operator.ts';

/**
 * Returns the time at which the current credential was generated, such as `20261225T034500Z`, or an empty string if its
 * Secret does not exist. The value is part of the credential's name and is not secret.
 */
export function credentialTimestamp<Spec>(scope: RenderContext<Spec>, id: string): string {
  const { metadata } = getBySuffix(scope, Builtin.Secret, id) ?? {};
  const time = metadata?.annotations?.[Annotation.rotatedAt] ?? metadata?.creationTimestamp ?? '';
  return time.replaceAll(/\.\d+|[^\dTZ]/g, '').slice(0, 16);
}
