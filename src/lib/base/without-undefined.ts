type Defined<Fields> = { [Name in keyof Fields]?: Exclude<Fields[Name], undefined> };

/** Omits undefined fields. Requests need this, since a node refuses a field that it does not know, even without a value. */
export function withoutUndefined<const Fields extends object>(fields: Fields): Defined<Fields> {
  const defined: Record<string, unknown> = {};
  for (const name of Object.keys(fields)) {
    const value = (fields as Record<string, unknown>)[name];
    if (value === undefined) continue;
    // Assigning to `__proto__` would set the prototype instead of creating a property.
    if (name === '__proto__') Object.defineProperty(defined, name, { value, enumerable: true });
    else defined[name] = value;
  }
  return defined as Defined<Fields>;
}
