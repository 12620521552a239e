/** The schema of a service's spec. */

import * as z from 'zod';
import { extraConfigField } from '../config/extra-config.ts';
import { commonServiceFields } from '../config/spec-fields.ts';
import { disabledPatchesField, listPatches } from '../patches/load.ts';
import { componentReplicasField } from './component-replicas.ts';
import { housekeepingField } from './housekeeping.ts';
import { identityCatalogType } from '../clients/identity.ts';
import { policyOverridesField } from './policy.ts';
import { messagingIntegration, notificationsIntegration } from './service-brokers.ts';
import { listComponents, configFileNames } from './service-config.ts';
import type { AnyServiceOptions } from './service-options.ts';

/** Returns the schema of a service's spec: the standard fields that apply to it, and its own `fields`. */
export function buildServiceSpecSchema(options: AnyServiceOptions, fields: z.ZodRawShape = {}) {
  const { catalog, crd, restrictedOptions, internalApis = {}, workers = {}, agent } = options;
  const { keystoneRef: _, ...identityServiceFields } = commonServiceFields;
  const components = listComponents(options);
  const scalable = components.filter((id) => id in internalApis || workers[id]?.scaling === 'replicated');
  return z.strictObject({
    ...(catalog.type === identityCatalogType ? identityServiceFields : commonServiceFields),
    ...messagingIntegration(options.messaging).fields,
    ...notificationsIntegration(options).fields,
    ...(scalable.length > 0 && { componentReplicas: componentReplicasField(scalable) }),
    ...fields,
    extraConfig: extraConfigField(configFileNames(options), restrictedOptions, crd?.extraConfigRules, [
      ...components,
      ...(agent ? [agent.component] : []),
    ]),
    policyOverrides: policyOverridesField,
    disabledPatches: disabledPatchesField(listPatches(options.patches)),
    ...(options.housekeeping && { housekeeping: housekeepingField }),
  });
}
