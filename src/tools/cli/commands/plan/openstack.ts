/** Adds the flags and the preflight checks of the OpenStack operator to the command `plan`. */
import { Option } from 'commander';
import { operatorConfigFromFlags, parseOperatorFlags } from '../../../../entry/flags.ts';
import type { KubeClient } from '../../../../kube/client.ts';
import { asWorkload, type KubeObject } from '../../../../kube/object.ts';
import type { OperatorConfig } from '../../../../machines/engine/operator-definition.ts';
import type { Plan } from '../../../plan/schema.ts';
import { checkAdmission } from '../preflight/admission.ts';
import { checkGateways, checkIngressClasses } from '../preflight/exposure.ts';
import { runChecks } from '../preflight/result.ts';
import { createPlanCommand } from './plan.ts';

export const operatorFlagsOption = new Option(
  '--operator-flags <flags>',
  "Flags of the operator, such as '--allow-privileged --allowed-images=example.org/kolla'. Defaults to the flags of the running operator.",
).argParser(parseOperatorConfig);

/** Parses the value of `--operator-flags`. */
export function parseOperatorConfig(text: string): OperatorConfig {
  return operatorConfigFromFlags(parseOperatorFlags(text.split(/\s+/).filter(Boolean)));
}

export const planCommand = createPlanCommand({ operatorFlagsOption, verify });

/** Runs the preflight checks of what the simulation can only assume. A check that lacks a permission is skipped. */
async function verify(client: KubeClient, namespace: string, objects: readonly KubeObject[]) {
  const results = await runChecks({
    ...(objects.some(asWorkload) && { Admission: () => checkAdmission(client, namespace, objects) }),
    Gateway: () => checkGateways(client, namespace, objects),
    IngressClass: () => checkIngressClasses(client, objects),
  });
  const { holds, warnings }: Pick<Plan, 'holds' | 'warnings'> = { holds: [], warnings: [] };
  const resource = `Namespace/${namespace}`;
  for (const result of results) {
    if (result.status === 'passed' || result.status === 'unknown') continue;
    const message = `${result.message} ${result.remedy}`;
    if (result.status === 'warning') warnings.push(message);
    else holds.push({ resource, object: resource, reason: `${result.check}CheckFailed`, message });
  }
  return { holds, warnings };
}
