/**
 * The types that kubectl gives to unquoted YAML values. They are neither those of YAML 1.1 nor those of YAML 1.2.
 * Source: `resolve.go` in go.yaml.in/yaml/v2.
 */
import type { ScalarTag } from 'yaml';

export const mergeTag = 'tag:yaml.org,2002:merge';

/** Matches characters that kubectl rejects, or reads as a line end, unless they are escaped. */
export const unprintable: RegExp = /[^\t\n -~\u{a0}-\u{10ffff}]|[\u2028\u2029\ufeff\ufffe\uffff]/u;

const defineTag = (name: string, test: RegExp, resolve: ScalarTag['resolve']): ScalarTag => ({
  tag: `tag:yaml.org,2002:${name}`,
  default: true,
  test,
  resolve,
});

/** Matches every number, and a few other values. */
const numberLike = /^(?=[-+.\d])[-+\d_]*(?:\.[\d_]*)?(?:e[-+\d_]+)?$|^(?:[-+]_*)?0_*[box][-+\w]+$/i;

/** An integer resolves to a bigint, so that it differs from a float with the same value. */
export const scalarTags: readonly ScalarTag[] = [
  defineTag('null', /^(?:~|null|Null|NULL|)$/, () => null),
  defineTag('bool', /^(?:y|Y|yes|Yes|YES|true|True|TRUE|on|On|ON)$/, () => true),
  defineTag('bool', /^(?:n|N|no|No|NO|false|False|FALSE|off|Off|OFF)$/, () => false),
  defineTag('int', numberLike, resolveNumber),
  defineTag('float', numberLike, resolveNumber),
  defineTag('float', /^(?:[-+]?\.(?:inf|Inf|INF)|\.(?:nan|NaN|NAN))$/, () => Number.NaN),
  { tag: mergeTag, resolve: (text) => text },
];

/** Returns the text itself if Go does not read it as a number. */
function resolveNumber(text: string): bigint | number | string {
  // After a leading dot, an underscore counts as a separator only between two digits.
  const plain = text.replaceAll(text.startsWith('.') ? /(?<=\d)_(?=\d)/g : '_', '').replace(/^0b([-+])/, '$10b');
  const [, sign, digits] = /^([-+]?)(0x[\da-f]+|0o?[0-7]+|0b[01]+|0|[1-9]\d*)$/i.exec(plain) ?? [];
  // Go reads integers of up to 64 bits. It tries a longer one as a float.
  if (digits !== undefined && digits.length < 100) {
    const magnitude = BigInt(digits.replace(/^0(?=\d)/, '0o'));
    if (magnitude < 2n ** 64n) return sign === '-' ? -magnitude : magnitude;
  }
  const isFloat = /^[-+]?(?:\.\d+|\d+(?:\.\d*)?)(?:e[-+]?\d+)?$/i.test(plain) && Number.isFinite(Number(plain));
  return isFloat ? Number(plain) : text;
}
