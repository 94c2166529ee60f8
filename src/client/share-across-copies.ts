/** Returns the value that all copies of the library in a process share. A release that changes its form must change its name. */
export function shareAcrossCopies<Value>(name: string, initial: Value): Value {
  return ((globalThis as Record<symbol, Value>)[Symbol.for(`kvorum.${name}`)] ??= initial);
}
