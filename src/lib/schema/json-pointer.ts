import type { TSchema } from 'typebox';

/** Returns the unescaped segments of a JSON pointer (RFC 6901). */
export function pointerSegments(pointer: string): readonly string[] {
  return pointer
    .split('/')
    .slice(1)
    .map((step) => step.replaceAll('~1', '/').replaceAll('~0', '~'));
}

/** Returns the JSON pointer with these segments. */
export function pointerTo(segments: readonly PropertyKey[]): string {
  return segments.map((each) => `/${String(each).replaceAll('~', '~0').replaceAll('/', '~1')}`).join('');
}

/** Returns the subschema at the schema path of a validation error. */
export function schemaAt(schema: TSchema, path: string): Readonly<Record<string, unknown>> {
  let found: unknown = schema;
  for (const step of pointerSegments(path))
    found = (found as Readonly<Record<string, unknown>> | undefined)?.[step];
  return (found ?? {}) as Readonly<Record<string, unknown>>;
}
