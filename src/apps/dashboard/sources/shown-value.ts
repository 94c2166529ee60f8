import { isUtf8 } from 'node:buffer';
import { hasSecretStamp, SECRET_MASK } from '../../../core/machine/store/secrets/secret-requests.ts';
import type { ShownValue } from './keys-data.ts';

/** Maximum bytes of an opened value that are sent to a page. */
export const VALUE_BYTES_MAX = 65_536;

export function shownSecret({ length }: Uint8Array): ShownValue {
  return { form: 'secret', shown: SECRET_MASK, bytes: length, isCut: false };
}

/** @param bytesMax - maximum number of bytes to show; a UTF-8 character split by this limit is dropped */
export function shownValue(value: Uint8Array, bytesMax: number): ShownValue {
  if (hasSecretStamp(value)) return shownSecret(value);
  const isText = isUtf8(value);
  const start = value.subarray(0, bytesMax);
  return {
    form: isText ? 'text' : 'hex',
    shown: isText
      ? new TextDecoder('utf-8', { ignoreBOM: true }).decode(start, { stream: true })
      : Buffer.from(start).toString('hex'),
    bytes: value.length,
    isCut: value.length > bytesMax,
  };
}
