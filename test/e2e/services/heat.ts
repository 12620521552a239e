import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { api, find, namespace } from '../guest/cloud.ts';
import { waitFor } from '../support/kubectl.ts';
import { runVerifyCommand } from '../support/minimal-control-plane.ts';
import { publicDomain } from './cloud.ts';
import { gatewayAddress, gatewayCaFile } from '../support/gateway.ts';
import { enableService, rotateAndWait } from './optional-service.ts';

interface Stack {
  readonly stack_status: string;
  readonly stack_status_reason: string;
  readonly outputs?: readonly { readonly output_key: string; readonly output_value: string }[];
}

const host = `heat.${publicDomain}`;
const template = (resources: object, outputs: Record<string, object> = {}) => ({
  heat_template_version: '2021-04-16',
  resources,
  outputs: Object.fromEntries(Object.entries(outputs).map(([name, value]) => [name, { value }])),
});

/** Creates a stack in the admin project, and returns its path. The stack is deleted after the test. */
async function createStack(name: string, body: object): Promise<string> {
  const { projects } = await api<{ projects: { id: string }[] }>('identity', 'GET', '/projects?name=admin');
  const stacks = `/${projects[0]?.id}/stacks`;
  const stackName = `${name}-${Date.now()}`;
  const { stack } = await api<{ stack: { id: string } }>('orchestration', 'POST', stacks, {
    stack_name: stackName,
    template: body,
  });
  const path = `${stacks}/${stackName}/${stack.id}`;
  onTestFinished(async () => {
    await api('orchestration', 'DELETE', path).catch(() => {});
  });
  return path;
}

/** Waits for a status, and returns the outputs of the stack. */
async function waitForStack(path: string, status: string): Promise<Record<string, string>> {
  const poll = async () => {
    const { stack } = await api<{ stack: Stack }>('orchestration', 'GET', path);
    if (stack.stack_status.endsWith('FAILED')) throw new Error(`${stack.stack_status}: ${stack.stack_status_reason}`);
    return stack.stack_status === status && stack;
  };
  const { outputs = [] } = await waitFor(`the stack to reach ${status}`, 300, poll, 3000);
  return Object.fromEntries(outputs.map(({ output_key: key, output_value: value }) => [key, value]));
}

/** Sends a successful signal through the Gateway, as an instance does. */
async function sendSignal(url: string, signal: object, ...curlArguments: string[]): Promise<void> {
  const route = ['--noproxy', '*', '--cacert', gatewayCaFile, '--resolve', `${host}:443:${gatewayAddress}`];
  const body = ['-H', 'Content-Type: application/json', '-d', JSON.stringify(signal)];
  await promisify(execFile)('curl', ['-sS', '--fail-with-body', ...route, ...body, ...curlArguments, url]);
}

describe('Heat', () => {
  beforeAll(() => enableService('heat'));

  it('creates, updates and deletes a stack with a network, a server and a volume', async () => {
    const withNames = (networkName: string, description: string) =>
      template(
        {
          network: { type: 'OS::Neutron::Net', properties: { name: networkName } },
          subnet: {
            type: 'OS::Neutron::Subnet',
            properties: { network: { get_resource: 'network' }, cidr: '10.9.0.0/24' },
          },
          server: {
            type: 'OS::Nova::Server',
            properties: {
              image: 'guest',
              flavor: 'tiny',
              networks: [{ subnet: { get_resource: 'subnet' } }],
              metadata: { description },
            },
          },
          volume: { type: 'OS::Cinder::Volume', properties: { size: 1, description } },
          attachment: {
            type: 'OS::Cinder::VolumeAttachment',
            properties: { instance_uuid: { get_resource: 'server' }, volume_id: { get_resource: 'volume' } },
          },
        },
        Object.fromEntries(['network', 'server', 'volume'].map((name) => [name, { get_resource: name }])),
      );
    const path = await createStack('workload', withNames('stack-before', 'before'));
    const ids = await waitForStack(path, 'CREATE_COMPLETE');
    const getServer = () => api('compute', 'GET', `/servers/${ids['server']}`);
    const getVolume = () => api('volume', 'GET', `/volumes/${ids['volume']}`);
    expect(await getServer()).toMatchObject({ server: { status: 'ACTIVE' } });
    expect(await getVolume()).toMatchObject({
      volume: { status: 'in-use', attachments: [{ server_id: ids['server'] }] },
    });

    await api('orchestration', 'PUT', path, { template: withNames('stack-after', 'after') });
    expect(await waitForStack(path, 'UPDATE_COMPLETE')).toEqual(ids);
    expect((await find('network', 'name=stack-after')).id).toBe(ids['network']);
    expect(await getServer()).toMatchObject({ server: { metadata: { description: 'after' } } });
    expect(await getVolume()).toMatchObject({ volume: { description: 'after' } });

    await api('orchestration', 'DELETE', path);
    await waitForStack(path, 'DELETE_COMPLETE');
    await expect(getServer()).rejects.toThrow('HTTP 404');
    await expect(getVolume()).rejects.toThrow('HTTP 404');
    await expect(api('network', 'GET', `/networks/${ids['network']}`)).rejects.toThrow('HTTP 404');
  });

  it('accepts signals at the public URLs of both APIs, also after a rotation of the domain password', async () => {
    const handles = {
      native: { type: 'OS::Heat::WaitConditionHandle' },
      signed: { type: 'AWS::CloudFormation::WaitConditionHandle' },
    };
    const outputs = {
      url: { get_attr: ['native', 'endpoint'] },
      token: { get_attr: ['native', 'token'] },
      signedUrl: { get_resource: 'signed' },
    };
    const path = await createStack('signals', template(handles, outputs));
    const { url = '', token = '', signedUrl = '' } = await waitForStack(path, 'CREATE_COMPLETE');
    expect(url).toMatch(`https://${host}/v1/`);
    expect(signedUrl).toMatch(`https://${host}/cfn/v1/waitcondition/`);

    await rotateAndWait('heat', 'domain-password');
    const conditions = {
      nativeCondition: {
        type: 'OS::Heat::WaitCondition',
        properties: { handle: { get_resource: 'native' }, timeout: 600 },
      },
      signedCondition: {
        type: 'AWS::CloudFormation::WaitCondition',
        properties: { Handle: { get_resource: 'signed' }, Timeout: 600 },
      },
    };
    await api('orchestration', 'PUT', path, { template: template({ ...handles, ...conditions }, outputs) });
    await sendSignal(url, { status: 'SUCCESS' }, '-H', `X-Auth-Token: ${token}`);
    await sendSignal(signedUrl, { Status: 'SUCCESS', Reason: 'ok', UniqueId: '1', Data: 'done' }, '-X', 'PUT');
    await waitForStack(path, 'UPDATE_COMPLETE');
  });

  it('passes verify together with Barbican', async () => {
    await enableService('barbican');
    expect(await runVerifyCommand(namespace)).toEqual(expect.arrayContaining(['stack ok', 'secret ok', 'clean ok']));
  });
});
