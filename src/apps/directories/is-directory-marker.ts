import type { KeyValue } from '../../client/kv/key-value.ts';
import { readAgeHeader } from '../../lib/base/age-header.ts';

/** Whether a key only marks a folder, as Consul's do: it ends with a slash, and its value, or its secret, is empty. */
export function isDirectoryMarker({ key, value }: KeyValue): boolean {
  return key.endsWith('/') && (value.length === 0 || readAgeHeader(value)?.isEmpty === true);
}
