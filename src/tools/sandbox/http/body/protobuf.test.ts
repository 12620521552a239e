import { expect, it } from 'vitest';
import { decodeProtobufObject } from './protobuf.ts';

/** Protobuf request bodies captured from kubectl 1.36, encoded in base64. */
const deployment =
  'azhzAAoVCgdhcHBzL3YxEgpEZXBsb3ltZW50ErwBCiEKBHplcm8SABoAIgAqADIAOABCAFoLCgNhcHASBHplcm8SiAEIABINCgsKA2FwcBIEemVybxptCh0K' +
  'ABIAGgAiACoAMgA4AEIAWgsKA2FwcBIEemVybxJMEi4KBW5naW54EgVuZ2lueCoAMgoKABAAGFAiACoAQgBqAHIAgAEAiAEAkAEAogEAGgAyAEIASgBSAFgA' +
  'YABoAIIBAIoBAJoBAMIBACICCgAoADgAGgwIABAAGAAgACgAOAAaACIA';
const secret = 'azhzAAoMCgJ2MRIGU2VjcmV0Eh4KEgoCczISABoAIgAqADIAOABCABIGCgFhEgFiGgAaACIA';
const deleteOptions = 'azhzAAoTCgJ2MRINRGVsZXRlT3B0aW9ucxIAGgAiAA==';

const decodeBase64Body = (body: string): unknown => decodeProtobufObject(Buffer.from(body, 'base64'));

it('decodes `kubectl create deployment --replicas=0`, keeping the explicit zero and dropping Go zero values', () => {
  expect(decodeBase64Body(deployment)).toEqual({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'zero', labels: { app: 'zero' } },
    spec: {
      replicas: 0,
      selector: { matchLabels: { app: 'zero' } },
      template: {
        metadata: { labels: { app: 'zero' } },
        spec: { containers: [{ name: 'nginx', image: 'nginx', ports: [{ containerPort: 80 }] }] },
      },
    },
  });
});

it('decodes a Secret and DeleteOptions', () => {
  expect(decodeBase64Body(secret)).toEqual({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 's2' },
    data: { a: 'Yg==' },
  });
  expect(decodeBase64Body(deleteOptions)).toEqual({ apiVersion: 'v1', kind: 'DeleteOptions' });
});

it('decodes a MicroTime with microsecond precision', () => {
  const time = Buffer.from('0880c2c79a0610c0843d', 'hex');
  const lease = encodeMessage(
    [1, encodeMessage([1, 'coordination.k8s.io/v1'], [2, 'Lease'])],
    [2, encodeMessage([1, encodeMessage([1, 'a'])], [2, encodeMessage([1, 'me'], [4, time])])],
  );
  expect(decodeProtobufObject(Buffer.concat([Buffer.from('k8s\0'), lease]))).toEqual({
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: { name: 'a' },
    spec: { holderIdentity: 'me', renewTime: '2022-10-21T00:00:00.001000Z' },
  });
});

it.each([
  ['JSON', Buffer.from('{}')],
  ['a truncated body', Buffer.from(deployment, 'base64').subarray(0, 60)],
])('rejects %s', (_description, body) => {
  expect(() => decodeProtobufObject(body)).toThrow(expect.objectContaining({ code: 400 }));
});

/** Encodes length-delimited fields. Each value must be shorter than 128 bytes. */
function encodeMessage(...fields: [number: number, value: string | Buffer][]): Buffer {
  return Buffer.concat(
    fields.flatMap(([number, value]) => {
      const bytes = Buffer.from(value as string);
      return [Buffer.from([(number << 3) | 2, bytes.length]), bytes];
    }),
  );
}
