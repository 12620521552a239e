import { timestamp } from '../../api/deletion.ts';
import type { JsonObject } from '../../json.ts';
import { badRequest } from '../../refusal.ts';
import { PROTOBUF_FIELDS } from './protobuf-fields.ts';

export const PROTOBUF = 'application/vnd.kubernetes.protobuf';

/**
 * The object in a body of protobuf, as JSON has it. Go programs send built-in kinds so, `kubectl create configmap` among
 * them, and do not ask first whether the server reads it. Undefined for other kinds; `BadRequest` for what is no such body.
 */
export function fromProtobuf(body: Buffer): JsonObject | undefined {
  if (body.length === 0) return undefined;
  try {
    if (body.subarray(0, 4).toString('latin1') !== MAGIC) throw new Error('missing prefix k8s\\x00');
    const { 1: type = NOTHING, 2: raw = NOTHING } = bytesIn(body.subarray(4));
    const { 1: apiVersion = '', 2: kind = '' } = textsIn(type);
    const group = apiVersion.includes('/') ? apiVersion.split(/[./]/)[0] : undefined;
    const name = [`${group}.${kind}`, kind].find((candidate) => MESSAGES.has(candidate));
    return name === undefined ? undefined : { apiVersion, kind, ...message(name, raw) };
  } catch (error) {
    throw badRequest(
      `the request body is not a valid Kubernetes protobuf message: ${error instanceof Error ? error.message : String(error)}`,
    );
  }
}

const MAGIC = 'k8s\0';
const NOTHING = Buffer.alloc(0);

interface Field {
  /** Empty where the message inside adds its own fields. */
  readonly name: string;
  readonly type: string;
}

const MESSAGES = new Map(
  PROTOBUF_FIELDS.trim()
    .split('\n')
    .map((line) => {
      const [name = '', ...fields] = line.split(' ');
      return [name, new Map(fields.map(fieldIn))];
    }),
);

function fieldIn(text: string): [number, Field] {
  const [, name = '', number = '', type = ''] = /^(\w*)=(\d+):(.*)$/.exec(text) ?? [];
  return [Number(number), { name, type }];
}

/** Fields that a newer client knows are left out, as a server does. */
function message(name: string, bytes: Buffer): JsonObject {
  const object: Record<string, unknown> = {};
  for (const [number, part] of partsOf(bytes)) {
    const field = MESSAGES.get(name)?.get(number);
    if (field !== undefined) add(object, field, part);
  }
  return object;
}

function add(object: Record<string, unknown>, { name, type }: Field, part: Part): void {
  const inner = type.replace(/^(\*|\[\]|\{\})/, '');
  if (type.startsWith('[]')) {
    ((object[name] ??= []) as unknown[]).push(valueOf(inner, part));
  } else if (type.startsWith('{}')) {
    const { 1: key = NOTHING, 2: value = NOTHING } = bytesIn(part as Buffer);
    object[name] = { ...(object[name] as object | undefined), [key.toString()]: valueOf(inner, value) };
  } else {
    const value = valueOf(inner, part);
    if (name === '') Object.assign(object, value);
    // Go writes what is not set as well, unless it may be left out.
    else if (value !== null && (type.startsWith('*') || !isZero(value))) object[name] = value;
  }
}

function valueOf(type: string, part: Part): unknown {
  if (typeof part === 'bigint') return type === 'bool' ? part !== 0n : Number(BigInt.asIntN(64, part));
  switch (type) {
    case 'string':
      return part.toString();
    case 'bytes':
      return part.toString('base64');
    case 'Quantity':
      return textsIn(part)[1] ?? '';
    case 'FieldsV1':
      return JSON.parse(textsIn(part)[1] ?? '{}') as unknown;
    case 'Time':
    case 'MicroTime':
      return timeIn(part, type === 'MicroTime');
    case 'IntOrString': {
      const { 1: isText, 2: number = 0n, 3: text = NOTHING } = Object.fromEntries(partsOf(part));
      return isText === 1n ? text.toString() : Number(BigInt.asIntN(64, number as bigint));
    }
    default:
      return message(type, part);
  }
}

/** Null for a time that is not set. */
function timeIn(bytes: Buffer, isExact: boolean): string | null {
  const { 1: seconds, 2: nanos = 0n } = Object.fromEntries(partsOf(bytes)) as Record<number, bigint>;
  if (seconds === undefined) return null;
  const text = timestamp(Number(seconds) * 1000);
  return isExact ? text.replace('Z', `.${String(nanos / 1000n).padStart(6, '0')}Z`) : text;
}

function isZero(value: unknown): boolean {
  return (
    value === '' ||
    value === 0 ||
    value === false ||
    (typeof value === 'object' && Object.keys(value ?? {}).length === 0)
  );
}

type Part = bigint | Buffer;

/** Field by field: numbers as they are, all else as its bytes. */
function* partsOf(bytes: Buffer): Generator<[number: number, part: Part]> {
  let at = 0;
  const varint = (): bigint => {
    let value = 0n;
    for (let shift = 0n; ; shift += 7n) {
      const byte = bytes[at++];
      if (byte === undefined || shift > 63n) throw new Error('truncated varint');
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
  };
  while (at < bytes.length) {
    const tag = Number(varint());
    const wire = tag & 7;
    if (wire !== 0 && wire !== 2) throw new Error(`unsupported wire type ${wire}`);
    const value = varint();
    if (wire === 0) {
      yield [tag >>> 3, value];
      continue;
    }
    const end = at + Number(value);
    if (end > bytes.length) throw new Error('truncated field');
    yield [tag >>> 3, bytes.subarray(at, end)];
    at = end;
  }
}

function bytesIn(bytes: Buffer): Record<number, Buffer> {
  return Object.fromEntries([...partsOf(bytes)].filter(([, part]) => typeof part !== 'bigint')) as Record<
    number,
    Buffer
  >;
}

function textsIn(bytes: Buffer): Record<number, string> {
  return Object.fromEntries(Object.entries(bytesIn(bytes)).map(([number, part]) => [number, part.toString()]));
}
