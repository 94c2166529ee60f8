/** A `toJSON` method that adds fields for people to read, which Kvorum does not store or send. */

/** A registered symbol, since a process may load several copies of the library. */
const MARK = Symbol.for('kvorum.displayJson');

/** Marks a `toJSON` method as one that only `JSON.stringify` should use. */
export function asDisplayJson<Method extends object>(toJSON: Method): Method {
  return Object.assign(toJSON, { [MARK]: true });
}

/** Whether an object has such a method, and so is stored as its own fields. */
export function hasDisplayJson({ toJSON }: { readonly toJSON?: unknown }): boolean {
  return typeof toJSON === 'function' && MARK in toJSON;
}
