import { waitForCondition, ensureOperator, createRestrictedNamespace } from './cluster.ts';
import { kubectl } from './kubectl.ts';
import { ensureTestImage, waitForStableReady } from './disruption.ts';
import {
  applyControlPlane,
  controlPlaneNamespace,
  controlPlaneRef,
  runAdminScript,
  controlPlaneName,
} from './minimal-control-plane.ts';

/**
 * Installs the operator, applies a control plane and waits until the control plane is Ready. `spec` defaults to the
 * minimal spec.
 */
export async function deployControlPlane(spec?: object): Promise<void> {
  await ensureOperator();
  await createRestrictedNamespace(controlPlaneNamespace);
  await applyControlPlane(spec);
  await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready', 420);
  // The monitor creates its objects in OpenStack before it is ready. Tests would mistake them for their own changes.
  await waitForStableReady(300);
}

/** Applies a JSON merge patch to the spec of the control plane. */
export function patchControlPlaneSpec(spec: object): Promise<string> {
  return kubectl([
    'patch',
    '-n',
    controlPlaneNamespace,
    controlPlaneRef,
    '--type=merge',
    '-p',
    JSON.stringify({ spec }),
  ]);
}

/** Creates an instance with 1 vCPU and 64 MiB, optionally on a given compute host, and waits until it is built. */
export async function createInstance(server: string, host?: string): Promise<void> {
  await ensureTestImage();
  const options = `--image picture --flavor ${server} --nic none ${host === undefined ? '' : `--host ${host}`}`;
  await runAdminScript(
    `openstack flavor create --ram 64 --disk 0 --vcpus 1 ${server}
     openstack --os-compute-api-version 2.74 server create ${options} --wait ${server}`,
  );
}

/** Returns the ID, the status and the compute host of an instance. Throws if it does not exist. */
export async function getInstance(server: string): Promise<{ id: string; status: string; host: string }> {
  const json = (await runAdminScript(`openstack server show ${server} -f json --noindent`)).at(-1) ?? '';
  const fields = JSON.parse(json) as { id: string; status: string; 'OS-EXT-SRV-ATTR:host': string };
  return { id: fields.id, status: fields.status, host: fields['OS-EXT-SRV-ATTR:host'] };
}

/** Creates a network with one subnet and one port. Returns the ID of the network. */
export async function createNetwork(network: string): Promise<string> {
  const [id = ''] = await runAdminScript(
    `openstack network create ${network} -f value -c id
     openstack subnet create --network ${network} --subnet-range 10.1.0.0/24 ${network}
     openstack port create --network ${network} ${network}`,
  );
  return id;
}

/** Returns the output of `ovn-nbctl show`. */
export function showOvnNorthbound(): Promise<string> {
  const command = ['ovn-nbctl', '--db=unix:/run/ovn/ovnnb_db.sock', 'show'];
  return kubectl(['exec', '-n', controlPlaneNamespace, `${controlPlaneName}-ovn-nb-db-0`, '--', ...command]);
}
