import type { V1Container, V1PodTemplateSpec } from '@kubernetes/client-node';
import { describe, expect, it } from 'vitest';
import {
  digest,
  buildLiveObject,
  ownershipAnnotationsFor,
  createRenderContext,
} from '../../../../../test/support/render-context.ts';
import { Builtin } from '../../../../kube/object.ts';
import { rabbitmq } from './index.ts';
import { renderTemplate } from '../../../../../test/support/secret-template.ts';

const keys = ['username', 'password', 'cookie'];
const credentials = buildLiveObject(Builtin.Secret, 'a-credentials', {
  digests: Object.fromEntries(keys.map((key) => [key, digest(key)])),
});
const certificate = buildLiveObject(Builtin.Secret, 'a-tls', {
  digests: { 'tls.key': digest('k'), 'tls.crt': digest('c'), 'ca.crt': digest('a') },
});

const claim = buildLiveObject(Builtin.PersistentVolumeClaim, 'data-a-0', {
  metadata: { annotations: ownershipAnnotationsFor(Builtin.PersistentVolumeClaim, 'data-a-0', 'RabbitMQ/a') },
});

function createActionFor(id: string) {
  const resource = rabbitmq.managedResources.find((item) => item.id === id);
  const spec = rabbitmq.declaration.spec.parse({});
  const action = resource?.observe(
    createRenderContext<unknown>({ kind: 'RabbitMQ', spec, objects: [credentials, certificate, claim] }),
  ).action;
  if (action?.verb !== 'create') throw new Error(`${id} is not created`);
  return action;
}

function container(): V1Container | undefined {
  return (createActionFor('server').object['spec'] as { template: V1PodTemplateSpec }).template.spec?.containers[0];
}

describe('the RabbitMQ Pod', () => {
  it('is probed on its port, because each rabbitmq-diagnostics call starts an Erlang VM that competes with the broker', () => {
    expect(container()?.startupProbe).toMatchObject({ tcpSocket: { port: 5671 }, periodSeconds: 1 });
    const readinessCommand = container()?.readinessProbe?.exec?.command?.join(' ');
    expect(readinessCommand).toContain('/127.0.0.1/5671');
    expect(readinessCommand).not.toContain('rabbitmq-diagnostics');
  });

  it('has the memory limit in the variable that rabbitmq.conf reads', () => {
    const [, name] =
      /^total_memory\w+ = \$\((\w+)\)$/m.exec(
        renderTemplate(createActionFor('config').files?.['rabbitmq.conf'] ?? [], () => ''),
      ) ?? [];
    expect(container()?.env).toContainEqual({
      name,
      valueFrom: { resourceFieldRef: { resource: 'limits.memory', divisor: '1' } },
    });
  });

  it('loads the password from the Secret on every start, because the environment is read only on the first start', () => {
    const renderFile = (file: string) =>
      renderTemplate(createActionFor('config').files?.[file] ?? [], ({ key }) => `the ${key}`);
    const [, file = ''] = /^load_definitions = \/etc\/rabbitmq\/(.+)$/m.exec(renderFile('rabbitmq.conf')) ?? [];
    expect(JSON.parse(renderFile(file) || '{}')).toMatchObject({
      users: [{ name: 'the username', password: 'the password' }],
      permissions: [{ user: 'the username', vhost: '/', configure: '.*', write: '.*', read: '.*' }],
    });
    expect(container()?.volumeMounts).toContainEqual(expect.objectContaining({ mountPath: '/etc/rabbitmq' }));
    expect(container()?.env?.map(({ name }) => name)).not.toContain('RABBITMQ_DEFAULT_PASS');
  });
});
