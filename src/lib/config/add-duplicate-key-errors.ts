import { type Document, isScalar, visit, YAMLParseError } from 'yaml';

/**
 * Adds an error for each repeated key of a mapping, to a document that was parsed with `uniqueKeys: false`. The parser's own
 * check compares each key with all earlier ones, which takes quadratic time.
 */
export function addDuplicateKeyErrors(document: Document): void {
  const { errors } = document;
  const before = errors.length;
  visit(document, {
    Map: (_, { items }) => {
      const seen = new Set<unknown>();
      for (const { key } of items) {
        if (!isScalar(key)) continue;
        const start = key.range?.[0] ?? 0;
        if (seen.has(key.value))
          errors.push(new YAMLParseError([start, start + 1], 'DUPLICATE_KEY', 'Map keys must be unique'));
        seen.add(key.value);
      }
    },
  });
  if (errors.length > before) errors.sort((one, other) => one.pos[0] - other.pos[0]);
}
