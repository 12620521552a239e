import * as engine from '../../src/machines/engine/secret-template.ts';
import { openStackOperator } from '../../src/machines/openstack/operator.ts';

/** Substitutes Secret values into a template, with the encodings of the OpenStack operator. */
export function renderTemplate(template: engine.SecretTemplate, read: (ref: engine.SecretValueRef) => string): string {
  return engine.renderTemplate(template, read, openStackOperator.secretEncodings);
}
