/** Headers that are kept even if the `Connection` header lists them, because they affect how the message is interpreted. */
const PROTECTED: ReadonlySet<string> = new Set([
  'content-length',
  'host',
  'content-type',
  'set-cookie',
  'te',
]);

/** Removes the headers listed in `Connection`, since they are hop-by-hop. */
export function withoutConnectionFields(fields: readonly string[], connection: string): readonly string[] {
  if (connection === '' || connection === 'keep-alive' || /^(?:keep-alive|close|upgrade)$/i.test(connection))
    return fields;
  const named = new Set(connection.split(',').map((name) => name.trim().toLowerCase()));
  const left: string[] = [];
  for (let at = 0; at < fields.length; at += 2) {
    const name = fields[at] ?? '';
    const value = fields[at + 1] ?? '';
    const lower = name.toLowerCase();
    if (!named.has(lower) || PROTECTED.has(lower)) left.push(name, value);
  }
  return left;
}
