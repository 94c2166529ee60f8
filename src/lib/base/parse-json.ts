import { isObject } from './is-object.ts';

/** Parses JSON without checking its shape. Returns `fallback` if the text is not valid JSON. */
export function parseJsonOr<Value>(text: string, fallback: Value): Value {
  try {
    return JSON.parse(text) as Value;
  } catch {
    return fallback;
  }
}

/** Returns the fields of a JSON object or array; undefined for any other text. */
export function parseJsonFields(text: string): Readonly<Record<string, unknown>> | undefined {
  const value = parseJsonOr<unknown>(text, undefined);
  return isObject(value) ? value : undefined;
}
