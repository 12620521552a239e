/** The proxies whose content changes while their identity stays the same. */
export const liveViews = /* @__PURE__ */ new WeakSet<object>();

/**
 * Caches the result of a pure function for as long as its argument exists. The argument must be immutable, or one of the
 * `liveViews`, for which nothing is cached.
 */
export function memoizeByIdentity<Key extends object, Value extends object | string | number | boolean>(
  compute: (key: Key) => Value,
): (key: Key) => Value {
  const results = new WeakMap<Key, Value>();
  return (key) => {
    let result = results.get(key);
    if (result !== undefined) return result;
    result = compute(key);
    if (!liveViews.has(key)) results.set(key, result);
    return result;
  };
}

/**
 * Caches up to `limit` results of a pure function, and drops the oldest first. The cache keeps the arguments in memory,
 * so they must have a bounded size and must not contain secret values.
 */
export function memoizeRecent<Value extends object | string>(
  limit: number,
  compute: (text: string) => Value,
): (text: string) => Value {
  const results = new Map<string, Value>();
  return (text) => {
    let result = results.get(text);
    if (result === undefined) {
      results.set(text, (result = compute(text)));
      if (results.size > limit) results.delete(results.keys().next().value!);
    }
    return result;
  };
}

/** Returns a function that computes a value on its first call, and returns the same value afterward. */
export function lazy<Value extends object>(compute: () => Value): () => Value {
  let value: Value | undefined;
  return () => (value ??= compute());
}
