import type { JsonObject } from '../../json.ts';
import { badRequestError } from '../../status-errors.ts';
import { PROTOBUF_FIELDS } from './protobuf-fields.ts';
import { toKubernetesTime } from '../../../../kube/time.ts';

export const PROTOBUF_MEDIA_TYPE = 'application/vnd.kubernetes.protobuf';

/**
 * Decodes a Kubernetes protobuf body to its JSON form. Go clients such as `kubectl create configmap` send built-in
 * kinds as protobuf without negotiating first. Returns undefined for an empty body or an unknown kind.
 * @throws A `BadRequest` error if the body is malformed.
 */
export function decodeProtobufObject(body: Buffer): JsonObject | undefined {
  if (body.length === 0) return undefined;
  try {
    if (body.subarray(0, 4).toString('latin1') !== MAGIC) throw new Error('missing prefix k8s\\x00');
    const { 1: type = EMPTY_BUFFER, 2: raw = EMPTY_BUFFER } = readBytesFields(body.subarray(4));
    const { 1: apiVersion = '', 2: kind = '' } = readStringFields(type);
    const group = apiVersion.includes('/') ? apiVersion.split(/[./]/)[0] : undefined;
    const name = [`${group}.${kind}`, kind].find((candidate) => MESSAGES.has(candidate));
    return name === undefined ? undefined : { apiVersion, kind, ...decodeMessage(name, raw) };
  } catch (error) {
    throw badRequestError(
      `the request body is not a valid Kubernetes protobuf message: ${error instanceof Error ? error.message : String(error)}`,
    );
  }
}

const MAGIC = 'k8s\0';
const EMPTY_BUFFER = Buffer.alloc(0);

interface FieldDescriptor {
  /** The field's JSON name. Empty for an embedded message, whose fields are inlined into the parent. */
  readonly name: string;
  readonly type: string;
}

const MESSAGES = new Map(
  PROTOBUF_FIELDS.trim()
    .split('\n')
    .map((line) => {
      const [name = '', ...fields] = line.split(' ');
      return [name, new Map(fields.map(parseFieldDescriptor))];
    }),
);

function parseFieldDescriptor(text: string): [number, FieldDescriptor] {
  const [, name = '', number = '', type = ''] = /^(\w*)=(\d+):(.*)$/.exec(text) ?? [];
  return [Number(number), { name, type }];
}

/** Decodes one message. Unknown fields from newer clients are ignored, as on the real API server. */
function decodeMessage(name: string, bytes: Buffer): JsonObject {
  const object: Record<string, unknown> = {};
  for (const [number, wireValue] of readWireFields(bytes)) {
    const field = MESSAGES.get(name)?.get(number);
    if (field !== undefined) addField(object, field, wireValue);
  }
  return object;
}

function addField(object: Record<string, unknown>, { name, type }: FieldDescriptor, wireValue: WireValue): void {
  const inner = type.replace(/^(\*|\[\]|\{\})/, '');
  if (type.startsWith('[]')) {
    ((object[name] ??= []) as unknown[]).push(decodeValue(inner, wireValue));
  } else if (type.startsWith('{}')) {
    const { 1: key = EMPTY_BUFFER, 2: value = EMPTY_BUFFER } = readBytesFields(wireValue as Buffer);
    object[name] = { ...(object[name] as object | undefined), [key.toString()]: decodeValue(inner, value) };
  } else {
    const value = decodeValue(inner, wireValue);
    if (name === '') Object.assign(object, value);
    // Drop zero values, because Go encodes an unset field as its zero value. Keep the zero value of a pointer field,
    // because the client set it explicitly.
    else if (value !== null && (type.startsWith('*') || !isZero(value))) object[name] = value;
  }
}

function decodeValue(type: string, wireValue: WireValue): unknown {
  if (typeof wireValue === 'bigint') return type === 'bool' ? wireValue !== 0n : Number(BigInt.asIntN(64, wireValue));
  switch (type) {
    case 'string':
      return wireValue.toString();
    case 'bytes':
      return wireValue.toString('base64');
    case 'Quantity':
      return readStringFields(wireValue)[1] ?? '';
    case 'FieldsV1':
      return JSON.parse(readStringFields(wireValue)[1] ?? '{}') as unknown;
    case 'Time':
    case 'MicroTime':
      return decodeTime(wireValue, type === 'MicroTime');
    case 'IntOrString': {
      const { 1: isText, 2: number = 0n, 3: text = EMPTY_BUFFER } = Object.fromEntries(readWireFields(wireValue));
      return isText === 1n ? text.toString() : Number(BigInt.asIntN(64, number as bigint));
    }
    default:
      return decodeMessage(type, wireValue);
  }
}

/** Decodes a Time or MicroTime to RFC 3339. Returns null if the time is unset. */
function decodeTime(bytes: Buffer, hasMicroseconds: boolean): string | null {
  const { 1: seconds, 2: nanos = 0n } = Object.fromEntries(readWireFields(bytes)) as Record<number, bigint>;
  if (seconds === undefined) return null;
  const text = toKubernetesTime(Number(seconds) * 1000);
  return hasMicroseconds ? text.replace('Z', `.${String(nanos / 1000n).padStart(6, '0')}Z`) : text;
}

function isZero(value: unknown): boolean {
  return (
    value === '' ||
    value === 0 ||
    value === false ||
    (typeof value === 'object' && Object.keys(value ?? {}).length === 0)
  );
}

type WireValue = bigint | Buffer;

/** Yields each field's number and value. Varints are returned as bigint, and length-delimited fields as bytes. */
function* readWireFields(bytes: Buffer): Generator<[number: number, wireValue: WireValue]> {
  let offset = 0;
  const varint = (): bigint => {
    let value = 0n;
    for (let shift = 0n; ; shift += 7n) {
      const byte = bytes[offset++];
      if (byte === undefined || shift > 63n) throw new Error('truncated varint');
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
  };
  while (offset < bytes.length) {
    const tag = Number(varint());
    const wire = tag & 7;
    if (wire !== 0 && wire !== 2) throw new Error(`unsupported wire type ${wire}`);
    const value = varint();
    if (wire === 0) {
      yield [tag >>> 3, value];
      continue;
    }
    const end = offset + Number(value);
    if (end > bytes.length) throw new Error('truncated field');
    yield [tag >>> 3, bytes.subarray(offset, end)];
    offset = end;
  }
}

function readBytesFields(bytes: Buffer): Record<number, Buffer> {
  return Object.fromEntries(
    [...readWireFields(bytes)].filter(([, wireValue]) => typeof wireValue !== 'bigint'),
  ) as Record<number, Buffer>;
}

function readStringFields(bytes: Buffer): Record<number, string> {
  return Object.fromEntries(
    Object.entries(readBytesFields(bytes)).map(([number, wireValue]) => [number, wireValue.toString()]),
  );
}
