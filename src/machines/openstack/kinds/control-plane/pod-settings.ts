/** The scheduling settings, labels and annotations that a control plane passes on to all of its components. */

import type { z } from 'zod';
import { omitUndefined } from '../../../../kube/object.ts';
import { extraMetadataFields, schedulingFields } from '../../config/spec-fields.ts';

const { labels, annotations } = extraMetadataFields('apiServer');
const replaced = 'A component that sets the same field uses its own value instead.';
const restarts = 'A change restarts the Pods, which interrupts each component that has only one replica.';
const merged = 'A component can add keys and override values in its field of the same name, up to 16 keys in total.';

export const cloudPodSettingsFields = {
  nodeSelector: schedulingFields.nodeSelector.describe(
    `Labels that a node must have to run the Pods of the control plane. Does not apply to node agents, such as nova-compute and ovn-controller. ${restarts} ${replaced}`,
  ),
  tolerations: schedulingFields.tolerations.describe(
    `Tolerations of all Pods. Node agents tolerate all taints. ${restarts} ${replaced}`,
  ),
  podLabels: labels.describe(`Additional labels of all Pods. ${restarts} ${merged}`),
  podAnnotations: annotations.describe(`Additional annotations of all Pods. ${restarts} ${merged}`),
  serviceLabels: labels.describe(`Additional labels of all Services. ${merged}`),
  serviceAnnotations: annotations.describe(`Additional annotations of all Services. ${merged}`),
};

export type PodSettings = z.output<z.ZodObject<typeof cloudPodSettingsFields>>;

/**
 * Adds the cloud-wide Pod settings to a component's section of the control plane spec. Labels and annotations are
 * merged. If both set the same field or key, the component's value wins.
 */
export function withCloudPodSettings<Section extends PodSettings>(cloud: PodSettings, section: Section): Section {
  const { nodeSelector, tolerations } = cloud;
  const metadata = (['podLabels', 'podAnnotations', 'serviceLabels', 'serviceAnnotations'] as const)
    .filter((field) => cloud[field] !== undefined)
    .map((field) => [field, { ...cloud[field], ...section[field] }] as const);
  return { ...omitUndefined({ nodeSelector, tolerations }), ...section, ...Object.fromEntries(metadata) };
}
