import type { V1Container, V1PodTemplateSpec, V1ServiceSpec } from '@kubernetes/client-node';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { launchedCommand } from '../../../../../test/support/launched-command.ts';
import {
  buildLiveObject,
  ownershipAnnotationsFor,
  createRenderContext,
} from '../../../../../test/support/render-context.ts';
import { ShellScriptRunner } from '../../../../../test/support/shell.ts';
import { Builtin, type KubeObject } from '../../../../kube/object.ts';
import { ovnNetwork } from './index.ts';

/**
 * Returns a Service that is owned by the OVNNetwork `a`. A different `uid` stands for a deleted OVNNetwork with the
 * same name.
 */
function serviceWithAddress(name: string, clusterIP: string, uid = 'uid-of-a'): KubeObject {
  const ownerReferences = [{ apiVersion: 'openstack.k8s.io/v1alpha1', kind: 'OVNNetwork', name: 'a', uid }];
  return buildLiveObject(Builtin.Service, name, { metadata: { ownerReferences }, spec: { clusterIP } });
}

const databaseServices = [serviceWithAddress('a-nb-db-0', '10.96.0.6'), serviceWithAddress('a-sb-db-0', 'fd00::7')];

function specOf(
  id: string,
  objects: readonly KubeObject[] = [],
): V1ServiceSpec & { readonly template?: V1PodTemplateSpec } {
  const resource = ovnNetwork.managedResources.find((item) => item.id === id);
  const spec = ovnNetwork.declaration.spec.parse({});
  const claims = ['nb-db', 'sb-db'].map((db) => {
    const ownershipAnnotations = ownershipAnnotationsFor(
      Builtin.PersistentVolumeClaim,
      `data-a-${db}-0`,
      'OVNNetwork/a',
    );
    return buildLiveObject(Builtin.PersistentVolumeClaim, `data-a-${db}-0`, {
      metadata: { annotations: ownershipAnnotations },
    });
  });
  const scopeOptions = { kind: 'OVNNetwork', spec, objects: [...objects, ...claims] };
  const action = resource?.observe(createRenderContext<unknown>(scopeOptions)).action;
  if (action?.verb !== 'create') throw new Error(`${id} is not created`);
  return action.object['spec'] as ReturnType<typeof specOf>;
}

function containerOf(id: string, objects: readonly KubeObject[] = []): V1Container {
  const [container] = specOf(id, objects).template?.spec?.containers ?? [];
  if (container === undefined) throw new Error(`${id} has no container`);
  return container;
}

const fakeOvsdbTool = `case $1 in
  create) touch "$2";;
  needs-conversion) cat "$STATE/answer";;
  db-version) cat "$STATE/version";;
  schema-version) echo 7.9.0;;
esac`;
let shell: ShellScriptRunner;
beforeEach(() => void (shell = new ShellScriptRunner({ 'ovsdb-tool': fakeOvsdbTool, 'ovsdb-server': '' })));
afterEach(() => shell.dispose());

describe.each([
  { id: 'nb-db', file: 'ovnnb', port: 6641 },
  { id: 'sb-db', file: 'ovnsb', port: 6642 },
])('the $id database server', ({ id, file, port }) => {
  const start = (needsConversion: 'yes' | 'no' = 'no', databaseVersion = '7.3.0') => {
    shell.write('version', databaseVersion);
    shell.write('answer', needsConversion);
    const { env = [], ...container } = containerOf(id);
    const command = launchedCommand(container);
    const variables = Object.fromEntries(env.map(({ name, value = '' }) => [name, value]));
    for (const ca of ['transport', 'chassis']) shell.write(`${ca}.crt`, ca);
    variables['CHASSIS_CA_FILE'] &&= shell.path('chassis.crt');
    const paths = { '/tmp/': '', '/var/lib/openvswitch/': '', '/etc/ovn-transport/ca.crt': 'transport.crt' };
    expect(shell.runCommand(command, paths, variables).status).toBe(0);
    return shell.calls();
  };

  it('listens on the port of its Service, in addition to the default Unix socket', () => {
    expect(start().at(-1)?.split(' ')).toContain('--config-file=ovsdb-server.json');
    const { remotes } = JSON.parse(shell.read('ovsdb-server.json')) as { remotes: object };
    expect(Object.keys(remotes)).toEqual([`punix:/run/ovn/${file}_db.sock`, `pssl:${port}:0.0.0.0`]);
    expect(specOf(`${id}-member`).ports?.map((item) => item.port)).toEqual([port]);
    const probe = containerOf(id).env?.find(({ name }) => name === 'READINESS_COMMAND');
    expect(probe?.value).toContain(`"ssl:127.0.0.1:${port}"]`);
  });

  it('trusts the CA of the node agents only if it is the southbound database', () => {
    const [, caFile = ''] = /--ca-cert=(\S+)/.exec(start().at(-1) ?? '') ?? [];
    expect(shell.read(caFile).includes('chassis')).toBe(id === 'sb-db');
  });

  it('creates its database once, and converts it to the schema of a newer image', () => {
    const schema = `/usr/share/ovn/${file.replace('ovn', 'ovn-')}.ovsschema`;
    expect(start()[0]).toBe(`ovsdb-tool create ${file}.db.new ${schema}`);
    expect(start('no').map((call) => call.split(' ')[1])).not.toContain('create');
    expect(start('yes')).toContain(`ovsdb-tool convert ${file}.db ${schema}`);
  });

  it('does not convert its database to the older schema of a reverted image', () => {
    start();
    expect(start('yes', '7.11.0').map((call) => call.split(' ')[1])).not.toContain('convert');
  });
});

describe('northd', () => {
  it('receives both database addresses as arguments, because it ignores the environment', () => {
    expect(containerOf('northd', databaseServices).command).toEqual(
      expect.arrayContaining(['--ovnnb-db=ssl:10.96.0.6:6641', '--ovnsb-db=ssl:[fd00::7]:6642']),
    );
  });

  it('does not use the address of a stale cached Service from a previous OVNNetwork', () => {
    const [northbound = serviceWithAddress('', '')] = databaseServices;
    const staleService = serviceWithAddress('a-sb-db-0', '10.96.0.99', 'uid-of-one-before');
    expect(() => specOf('northd', [northbound, staleService])).toThrow('northd is not created');
  });
});
