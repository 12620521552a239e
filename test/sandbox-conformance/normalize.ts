/**
 * The complete list of values that may differ between two recordings of a scenario. Everything else is compared
 * exactly. Numbered placeholders preserve identity: every occurrence of the first UID becomes `<uid-1>`.
 */
export const NORMALIZATION_RULES = [
  ['<uid-N>', 'any UUID: the server generates it randomly'],
  ['<rv-N>', "an object's resourceVersion, also inside messages: it depends on all other writes"],
  ['<list-rv>', 'the resourceVersion of a list or bookmark: unrelated writes change it'],
  ['<oldest-rv>', 'the oldest version that a watch can start from, in the message of a 410'],
  ['<continue>', 'the token of the next page: opaque by contract'],
  ['<time>, <micro-time>', 'a time within a day of now: it depends on when the request was sent'],
  ['<object>', 'an object quoted in a patch error: Go determines the field order'],
  ['<age>', 'a Table cell such as 3s: it depends on timing'],
  ['{ns}', "the scenario's own namespace"],
  ['<generated-N>', 'the name that the server generated from generateName'],
  ['<cluster-ip-N>', 'a Service address that the server chose'],
  ['order of causes', 'also in the message: the server iterates over a map in random order'],
  [
    'order of managedFields',
    'entries of one operation are sorted by time in whole seconds, so the order depends on timing',
  ],
  ['description of a Table column', 'Kubernetes documentation text that no client shows'],
  ['other headers, such as Audit-Id', 'only Content-Type and Warning are compared'],
] as const;

/** Replaces unstable values with placeholders. Use one instance per scenario, and pass the responses in order. */
export class ResponseNormalizer {
  readonly #namespace: string;
  readonly #now: number;
  readonly #placeholders = new Map<string, string>();
  readonly #counts = new Map<string, number>();

  constructor(namespace: string, now: number) {
    this.#namespace = namespace;
    this.#now = now;
  }

  normalize(value: unknown): unknown {
    this.#collectGeneratedNames(value);
    return this.#walk(value, '');
  }

  /**
   * Registers the server-generated object names in a response. This must run before any replacement, because a name can
   * appear in text before its `name` field.
   */
  #collectGeneratedNames(value: unknown): void {
    if (Array.isArray(value)) {
      for (const item of value) this.#collectGeneratedNames(item);
    } else if (isRecord(value)) {
      const { generateName, name } = value;
      if (typeof generateName === 'string' && typeof name === 'string' && name.startsWith(generateName)) {
        const known = [...this.#placeholders.keys()].some((key) => key === name);
        if (!known) this.#placeholders.set(name, `${generateName}<generated-${this.#nextIndex('generated')}>`);
      }
      for (const item of Object.values(value)) this.#collectGeneratedNames(item);
    }
  }

  #walk(value: unknown, key: string): unknown {
    if (typeof value === 'string') return this.#normalizeField(value, key);
    if (Array.isArray(value)) {
      const items = value.map((item) => this.#walk(item, key));
      return key === 'managedFields' ? items.sort(byManager) : items;
    }
    if (!isRecord(value)) return value;
    const status = value['kind'] === 'Status' ? withSortedCauses(value) : undefined;
    const hasListVersion = isListOrBookmark(value);
    const result: Record<string, unknown> = {};
    for (const [name, item] of Object.entries(status ?? value)) {
      if (name === 'description' && key === 'columnDefinitions') continue;
      if (name === 'metadata' && hasListVersion && isRecord(item)) {
        result[name] = this.#walk(
          item['resourceVersion'] === undefined ? item : { ...item, resourceVersion: LIST_VERSION_PLACEHOLDER },
          name,
        );
      } else result[this.#normalizeText(name)] = this.#walk(item, name);
    }
    return result;
  }

  #normalizeField(text: string, key: string): string {
    if (key === 'resourceVersion') return /^\d+$/.test(text) && text !== '0' ? this.#placeholderFor('rv', text) : text;
    if (key === 'continue') return '<continue>';
    if ((key === 'clusterIP' || key === 'clusterIPs') && /^(10\.|fd)/.test(text))
      return this.#placeholderFor('cluster-ip', text);
    if (key === 'cells')
      return /^(\d+[smhd])+$/.test(text) || text === '<invalid>' ? '<age>' : this.#normalizeText(text);
    return this.#normalizeText(text);
  }

  #normalizeText(text: string): string {
    let result = text
      .replace(OLDEST_VERSION, '$1(<oldest-rv>)')
      .replace(QUOTED_OBJECT, '$1<object>')
      .replaceAll(this.#namespace, '{ns}')
      .replaceAll(UUID, (uid) => (uid.startsWith('00000000-0000-0000-') ? uid : this.#placeholderFor('uid', uid)))
      .replaceAll(TIME, (time) => {
        if (Math.abs(Date.parse(time) - this.#now) > 86_400_000) return time;
        return time.includes('.') ? '<micro-time>' : '<time>';
      });
    for (const [name, placeholder] of this.#placeholders) {
      if (placeholder.includes('<generated-')) result = result.replaceAll(name, placeholder);
    }
    return result.replaceAll(
      VERSION_IN_TEXT,
      (_, before: string, rv: string) => `${before}${this.#placeholderFor('rv', rv)}`,
    );
  }

  #placeholderFor(category: string, value: string): string {
    const id = `${category} ${value}`;
    let name = this.#placeholders.get(id);
    if (name === undefined) this.#placeholders.set(id, (name = `<${category}-${this.#nextIndex(category)}>`));
    return name;
  }

  #nextIndex(category: string): number {
    const count = (this.#counts.get(category) ?? 0) + 1;
    this.#counts.set(category, count);
    return count;
  }
}

const LIST_VERSION_PLACEHOLDER = '<list-rv>';
const TIME = /\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z/g;
const QUOTED_OBJECT = /(patch: Invalid value: |^Invalid value: )"\{.*\}"/s;
const UUID = /[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}/g;
/** Matches a resourceVersion in the message of a failed precondition or update. */
const VERSION_IN_TEXT = /(ResourceVersion: |ResourceVersion in record \(|resourceVersion: "?)(\d{2,})/g;
/** Matches the oldest resourceVersion that the watch cache retains. */
const OLDEST_VERSION = /(too old resource version: \d+ )\(\d+\)/g;

/** Returns true for a list or a bookmark object. Both have a resourceVersion but no name or UID. */
function isListOrBookmark(value: Record<string, unknown>): boolean {
  const { metadata } = value;
  return isRecord(metadata) && metadata['uid'] === undefined && metadata['name'] === undefined && 'kind' in value;
}

function withSortedCauses(status: Record<string, unknown>): Record<string, unknown> {
  const { details, message } = status;
  if (!isRecord(details) || !Array.isArray(details['causes'])) return status;
  const causes = details['causes'] as { field?: string; message?: string }[];
  const lines = causes.map(({ field, message: text }) => `${field}: ${text}`);
  const sorted = causes.toSorted((a, b) => (`${a.field}: ${a.message}` < `${b.field}: ${b.message}` ? -1 : 1));
  return {
    ...status,
    message: String(message).replace(lines.join(', '), () => lines.toSorted().join(', ')),
    details: { ...details, causes: sorted },
  };
}

function byManager(a: unknown, b: unknown): number {
  const [left, right] = [managedFieldsKey(a), managedFieldsKey(b)];
  return left < right ? -1 : left > right ? 1 : 0;
}

function managedFieldsKey(entry: unknown): string {
  if (!isRecord(entry)) return '';
  return ['operation', 'manager', 'apiVersion', 'subresource'].map((key) => String(entry[key] ?? '')).join(' ');
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
