import { execFileSync } from 'node:child_process';
import { deployControlPlane } from '../support/control-plane.ts';
import { cluster, kubectl, list } from '../support/kubectl.ts';
import { makeImage } from '../support/life.ts';
import { startRequests } from '../support/requests.ts';
import { cloud, name } from '../support/whole-cloud.ts';

/** Operator, cloud, an image in it, and requests that go on. What is there already stays. */
export async function bringUp(spec?: object, trusted?: { readonly authority: string }): Promise<void> {
  await deployControlPlane(spec);
  await makeImage();
  await startRequests(cloud, `${name}-keystone`, trusted);
}

/** Writes an annotation of the operator on a service of the cloud; a value that ends in `-` takes it away. */
export function annotate(resource: string, annotation: string): Promise<string> {
  return kubectl(['annotate', '-n', cloud, resource, '--overwrite', `openstack.k8s.io/${annotation}`]);
}

/** The same images by another tag, as a newer build of the same release would have. */
export function tagImages(tag: string, ...names: string[]): void {
  for (const each of names) {
    const image = `quay.io/openstack.kolla/${each}`;
    const ctr = ['-a', cluster().containerd, '-n', 'k8s.io', 'images', 'tag', '--force'];
    execFileSync('/usr/bin/ctr', [...ctr, `${image}:2026.1-ubuntu-noble`, `${image}:${tag}`]);
  }
}

export async function uids(types: string, ...selectors: string[]): Promise<(string | undefined)[]> {
  return (await list(cloud, types, ...selectors)).map(({ metadata }) => metadata.uid).toSorted();
}
