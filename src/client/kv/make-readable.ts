import { isUtf8 } from 'node:buffer';
import { inspect, type InspectOptions } from 'node:util';
import { asDisplayJson } from '../../lib/codec/display-json.ts';
import { bytesText } from '../bytes.ts';

interface Keyed {
  readonly key: string;
  readonly value?: Uint8Array | undefined;
}

/**
 * Lets `console.log` and `JSON.stringify` show the key and the text of a class's instances. Both are decoded only then,
 * so a read costs nothing more. The methods are not in the class's type, where `toJSON` would change the type `Stored`.
 */
export function makeReadable({ prototype }: { readonly prototype: Keyed }, name: string): void {
  function describe(this: Keyed, depth: number | null, options: InspectOptions): string {
    const { key, value } = this;
    const readableValue = value === undefined ? {} : { value: textOf(value) ?? value };
    const fields = { key, ...readableValue, ...(this as object), ...readableValue };
    // The entries of a page are at the default depth limit, where bytes would appear only as `[Uint8Array]`.
    return `${name} ${inspect(fields, { ...options, depth: depth === null ? null : Math.max(1, depth) })}`;
  }
  Object.defineProperties(prototype, {
    toJSON: { value: asDisplayJson(toJSON), writable: true, configurable: true },
    [inspect.custom]: { value: describe, writable: true, configurable: true },
  });
}

function toJSON(this: Keyed): object {
  const text = textOf(this.value);
  return { key: this.key, ...(text !== undefined && { text }), ...(this as object) };
}

/** Returns undefined for bytes that are not UTF-8, since their text would lose data. */
function textOf(value: Uint8Array | undefined): string | undefined {
  return value !== undefined && isUtf8(value) ? bytesText(value) : undefined;
}
