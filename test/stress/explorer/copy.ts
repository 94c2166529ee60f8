/**
 * Copies an object of any class field by field. If two fields refer to the same object, they also do so in the copy.
 *
 * @param shared - immutable objects, which the copy refers to instead of copying
 */
export function deepCopy<T>(value: T, shared: ReadonlySet<unknown>): T {
  return copy(value, shared, new Map()) as T;
}

function copy(value: unknown, shared: ReadonlySet<unknown>, known: Map<object, object>): unknown {
  // The bytes of an entry never change.
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  if (shared.has(value)) return value;
  const done = known.get(value);
  if (done !== undefined) return done;
  if (Array.isArray(value)) return copyList(value, shared, known);
  if (value instanceof Map) {
    const map = new Map<unknown, unknown>();
    known.set(value, map);
    for (const [key, item] of value) map.set(key, copy(item, shared, known));
    return map;
  }
  if (value instanceof Set) {
    const set = new Set<unknown>(value);
    known.set(value, set);
    return set;
  }
  const object = Object.create(Object.getPrototypeOf(value) as object | null) as Record<string, unknown>;
  known.set(value, object);
  const fields = value as Record<string, unknown>;
  for (const name in fields) object[name] = copy(fields[name], shared, known);
  return object;
}

function copyList(
  list: readonly unknown[],
  shared: ReadonlySet<unknown>,
  known: Map<object, object>,
): unknown[] {
  const items = Array.from<unknown>({ length: list.length });
  known.set(list, items);
  for (let at = 0; at < list.length; at++) items[at] = copy(list[at], shared, known);
  return items;
}

/**
 * Returns a canonical string for a value, independent of the insertion order of maps and sets. Objects in `shared` are
 * omitted, as is a field that refers back to the `owner` of its object.
 */
export function describe(value: unknown, shared: ReadonlySet<unknown>, owner?: object): string {
  if (typeof value !== 'object' || value === null) return String(value);
  if (shared.has(value)) return '';
  if (value instanceof Uint8Array) return `<${value.join(' ')}>`;
  if (Array.isArray(value)) {
    let text = '[';
    for (const item of value) text += `${describe(item, shared)},`;
    return `${text}]`;
  }
  if (value instanceof Set)
    return `{${[...value]
      .map((item) => describe(item, shared))
      .sort()
      .join()}}`;
  if (value instanceof Map) {
    const items = Array.from(value, ([key, item]) => `${describe(key, shared)}:${describe(item, shared)}`);
    return `{${items.sort().join()}}`;
  }
  const fields = value as Record<string, unknown>;
  let text = '(';
  for (const name in fields)
    if (owner === undefined || fields[name] !== owner)
      text += `${name}=${describe(fields[name], shared, value)};`;
  return `${text})`;
}
