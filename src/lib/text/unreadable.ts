import { errorMessage, StoreError } from '../base/errors.ts';

const TOKEN = /^kv[a-z]_/;
const BASE64 = /^(?=.*\d)(?=.*[a-z])(?=.*[A-Z])[A-Za-z0-9+=]{20,}$/;
const HEX = /^[0-9a-f]{32,}$/i;

export interface UnreadableFile {
  /** Description of the file, which starts the error message. */
  readonly what: string;
  readonly advice?: string;
}

/** Creates the error for a file that cannot be read. See {@link withoutSecret}. */
export function unreadable(path: string, cause: unknown, { what, advice }: UnreadableFile): StoreError {
  const redacted = withoutSecret(path, cause);
  if (redacted instanceof StoreError) return redacted;
  const reason = errorMessage(redacted);
  const options = { cause, ...(advice !== undefined && { advice }) };
  return new StoreError('CONFIG_INVALID', `${what} cannot be read: ${reason}`, options);
}

/**
 * Returns the error for an unreadable file. If the path looks like a token or key that the user passed by mistake,
 * returns a different error that omits the secret, since errors end up in logs.
 */
export function withoutSecret(path: string, error: unknown): unknown {
  if (!looksSecret(path)) return error;
  return new StoreError('CONFIG_INVALID', 'expected a file path, but this looks like a secret', {
    advice: 'Write the secret to a file, and specify the path of that file.',
  });
}

function looksSecret(path: string): boolean {
  const parts = path.split('/');
  return (
    path.includes('-----BEGIN') ||
    // Only the last path component is tested for hex, since container directories have hexadecimal names too.
    HEX.test(parts.at(-1) ?? '') ||
    parts.some((part) => TOKEN.test(part) || BASE64.test(part))
  );
}
