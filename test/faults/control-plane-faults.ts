/** The faults that need knowledge of the OpenStack kinds. Most are wrong edits of a control plane. */

import type { KubeClient } from '../../src/kube/client.ts';
import { refOf, type KubeObject } from '../../src/kube/object.ts';
import { kinds } from '../../src/machines/index.ts';
import type { AsyncRepair, Fault, FaultControls, Repair } from '../../src/tools/sandbox/faults/fault.ts';
import { podFaults } from '../../src/tools/sandbox/faults/pod-faults.ts';
import { isRecord, recordAt, type JsonObject } from '../../src/tools/sandbox/json.ts';
import { failWith } from '../../src/tools/sandbox/nodes/behavior.ts';

/** A simulated cluster with a control plane. */
interface Cloud {
  readonly world: FaultControls;
  readonly admin: KubeClient;
  /** The latest version of the OpenStackControlPlane. */
  readonly controlPlane: KubeObject;
}

interface ImageTarget {
  readonly section: string;
  /** The name and the tag of an image that Kolla does not publish. */
  readonly image: string;
  readonly release?: string;
}

const controlPlaneType = kinds.find(({ type }) => type.kind === 'OpenStackControlPlane')!.type;

/** Returns the merge patch that undoes `patch` on `before`. */
function invertPatch(patch: JsonObject, before: JsonObject): JsonObject {
  const entries = Object.entries(patch).map(([key, value]) => {
    const old = before[key];
    return [key, isRecord(value) && isRecord(old) ? invertPatch(value, old) : (old ?? null)];
  });
  return Object.fromEntries(entries) as JsonObject;
}

/** Sets fields of the spec, or of one of its sections. The repair restores only these fields. */
async function editSpec({ admin, controlPlane }: Cloud, fields: JsonObject, section?: string): Promise<AsyncRepair> {
  const edit = async (patch: JsonObject): Promise<void> => {
    const spec = section === undefined ? patch : { [section]: patch };
    await admin.mergePatch(controlPlaneType, refOf(controlPlane), { spec });
  };
  const spec = recordAt(controlPlane, 'spec');
  await edit(fields);
  return () => edit(invertPatch(fields, section === undefined ? spec : recordAt(spec, section)));
}

function failJobs(
  world: FaultControls,
  name: string,
  details: { exitCode: number; terminationMessage: string },
): Repair {
  const matches = ({ metadata }: KubeObject): boolean => metadata.name.includes(name);
  return podFaults['job-fail'].inject(world, { matches, details });
}

export const controlPlaneFaults = {
  'selector-unmatched': {
    appliesTo: 'section',
    description: 'The node selector of a section has a typo, and matches no node',
    inject: (cloud: Cloud, section: string) => editSpec(cloud, { nodeSelector: { role: 'contrl' } }, section),
  },
  'password-missing': {
    appliesTo: 'section',
    description: 'The database password of a service refers to a Secret that does not exist',
    inject: (cloud: Cloud, section: string) => editSpec(cloud, { database: { secretName: 'missing' } }, section),
  },
  'option-rejected': {
    appliesTo: 'section',
    description: 'The configuration check of a service rejects an option of extraConfig',
    inject: async (cloud: Cloud, section: string) => {
      const message = "option '[DEFAULT] debug' is not a boolean";
      const acceptOptions = failJobs(
        cloud.world,
        'config-check',
        failWith('badOption', { outcome: 'rejected', message }),
      );
      const extraConfig = [{ file: `${section}.conf`, section: 'DEFAULT', key: 'debug', value: 'maybe' }];
      const revert = await editSpec(cloud, { extraConfig }, section);
      return () => revert().then(acceptOptions);
    },
  },
  'image-unknown': {
    appliesTo: 'section image',
    description: 'A section names an image that does not exist. The image stays missing after the repair',
    inject: (cloud: Cloud, { section, image, release }: ImageTarget) => {
      podFaults['image-missing'].inject(cloud.world, { matches: (pod) => JSON.stringify(pod['spec']).includes(image) });
      return editSpec(cloud, { image: `quay.io/openstack.kolla/${image}`, ...(release && { release }) }, section);
    },
  },
  'node-groups-invalid': {
    appliesTo: 'control plane',
    description: 'The node groups have selectors that the API server accepts, but the operator does not',
    inject: (cloud: Cloud) => {
      const nodeGroups = Array.from({ length: 8 }, (_, index) => ({
        name: `g${index}`,
        selector: { matchLabels: { [`g${index}-a`]: 'x', [`g${index}-b`]: 'x' } },
      }));
      return editSpec(cloud, { nodeGroups });
    },
  },
  'compute-outdated': {
    appliesTo: 'node',
    description: 'The nova-compute service of a node cannot register a new release, so the check of the releases fails',
    inject: (world: FaultControls, node: string) =>
      failJobs(world, 'compute-versions', {
        exitCode: 1,
        terminationMessage: `nova-compute has not started with the new release on: ${node}`,
      }),
  },
} satisfies Record<
  string,
  Fault<'section' | 'section image' | 'control plane' | 'node', never, never, Repair | Promise<AsyncRepair>>
>;
