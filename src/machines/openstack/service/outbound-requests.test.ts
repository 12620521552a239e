import { expect, it } from 'vitest';
import {
  digest,
  buildLiveObject,
  readyMariaDbWithStatus,
  ownershipAnnotationsFor,
  createRenderContext,
} from '../../../../test/support/render-context.ts';
import { Builtin } from '../../../kube/object.ts';
import type { KindDefinition } from '../../engine/kind.ts';
import { glance } from '../kinds/glance/index.ts';
import { nova } from '../kinds/nova/index.ts';
import { renderTemplate } from '../../../../test/support/secret-template.ts';

/** Returns a cached Secret with the given keys. It is marked as belonging to `owner` if one is given. */
const secret = (name: string, owner: string | undefined, ...keys: string[]) =>
  buildLiveObject(Builtin.Secret, name, {
    ...(owner === undefined ? {} : { metadata: { annotations: ownershipAnnotationsFor(Builtin.Secret, name, owner) } }),
    digests: Object.fromEntries(keys.map((key) => [key, digest(key)])),
  });

function renderConfigFile(kind: KindDefinition, name: string, spec: object = {}): string {
  const objects = [
    secret('a-db-password', undefined, 'password'),
    secret('a-service-password', undefined, 'password', 'cache-key'),
    secret('mariadb-metadata-secret', 'Neutron/mariadb', 'secret'),
    secret('a-app-credential', undefined, 'password'),
    secret('a-node-user', undefined, 'password'),
    secret('a-broker-user', undefined, 'service-password', 'compute-password'),
  ];
  const parsed = kind.declaration.spec.parse(spec);
  const peers = { identity: readyMariaDbWithStatus({}) };
  const scope = createRenderContext<unknown>({ kind: kind.type.kind, spec: parsed, objects, dependencies: peers });
  const configResource = kind.managedResources.find(({ id }) => id === 'config');
  const observation = configResource?.observe(scope);
  if (observation?.action?.verb !== 'create')
    throw new Error(`expected an action that creates the configuration: ${observation?.message}`);
  return renderTemplate(observation.action.files?.[name] ?? [], () => 'pw');
}

const compute = { file: 'nova-compute.conf', spec: { virtType: 'kvm' } };

it.each([compute, { file: 'nova.conf', spec: {} }])(
  'Nova does not use the catalog to find services that can attach host devices to instances: $file',
  ({ file, spec }) => {
    const text = renderConfigFile(nova, file, spec);
    expect(text).toContain('[cinder]\nendpoint_template = http://127.0.0.1:9/cinder-is-not-deployed/v3\n');
    for (const name of ['cyborg', 'manila'])
      expect(text).toContain(`[${name}]\nendpoint_override = http://127.0.0.1:9\n`);
    expect(/^\[neutron\]\n([^[]*)/m.exec(text)?.[1]).toContain(
      'endpoint_override = http://mariadb-server.ns.svc:9696\n',
    );
  },
);

it('Glance does not import images from user-supplied URLs unless extraConfig enables it', () => {
  const option = { file: 'glance-api.conf', section: 'DEFAULT', key: 'enabled_import_methods' };
  expect(renderConfigFile(glance, 'glance-api.conf')).toContain('\nenabled_import_methods = [glance-direct]\n');
  const extraConfig = [{ ...option, value: '[web-download]' }];
  expect(renderConfigFile(glance, 'glance-api.conf', { extraConfig })).toContain(
    '\nenabled_import_methods = [web-download]\n',
  );
});
