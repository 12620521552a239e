import { execFileSync } from 'node:child_process';
import { deployControlPlane } from '../support/control-plane.ts';
import { readClusterInfo, kubectl, listObjects } from '../support/kubectl.ts';
import { ensureTestImage } from '../support/disruption.ts';
import { startTrafficGenerator } from '../support/requests.ts';
import { controlPlaneNamespace, controlPlaneName } from '../support/minimal-control-plane.ts';

/**
 * Deploys the operator and a control plane, uploads an image, and starts continuous requests. Reuses anything that
 * exists.
 */
export async function deployControlPlaneWithTraffic(
  spec?: object,
  requestOptions?: { readonly caBundle: string },
): Promise<void> {
  await deployControlPlane(spec);
  await ensureTestImage();
  await startTrafficGenerator(controlPlaneNamespace, `${controlPlaneName}-keystone`, requestOptions);
}

/** Sets an `openstack.k8s.io/` annotation on a resource of the control plane. A trailing `-` removes the annotation. */
export function setOperatorAnnotation(resource: string, annotation: string): Promise<string> {
  return kubectl(['annotate', '-n', controlPlaneNamespace, resource, '--overwrite', `openstack.k8s.io/${annotation}`]);
}

/** Adds a tag to the Kolla images, to simulate a newer build of the same release. */
export function tagKollaImages(tag: string, ...names: string[]): void {
  for (const imageName of names) {
    const image = `quay.io/openstack.kolla/${imageName}`;
    const ctr = ['-a', readClusterInfo().containerd, '-n', 'k8s.io', 'images', 'tag', '--force'];
    execFileSync('/usr/bin/ctr', [...ctr, `${image}:2026.1-ubuntu-noble`, `${image}:${tag}`]);
  }
}

/** Returns a service's `endpoint-create` Job, and the Jobs that recreate its Keystone credentials after each run. */
export function listIdentityJobs(service: string): string[] {
  const credentials = service === 'nova' ? ['app-credential', 'node-user'] : ['app-credential'];
  const credentialJobs = ['grant', 'revoke'].flatMap((verb) => credentials.map((id) => `${service}-${id}-${verb}`));
  return [`${service}-endpoint-create`, ...credentialJobs];
}

export async function listUids(types: string, ...selectors: string[]): Promise<(string | undefined)[]> {
  return (await listObjects(controlPlaneNamespace, types, ...selectors)).map(({ metadata }) => metadata.uid).toSorted();
}
