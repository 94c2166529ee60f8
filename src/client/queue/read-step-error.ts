import { withoutUndefined } from '../../lib/base/without-undefined.ts';
import { fromTypedJson } from '../../lib/codec/typed-json.ts';
import { bytesText } from '../bytes.ts';
import { reasonOf, stackOf } from '../jobs/job-failure.ts';
import { toNote } from './queue-message.ts';

/** What a failed step of a job holds: an error, or any other `value` that was thrown. Each text is typed JSON. */
type StoredError =
  | { readonly value: string }
  | { readonly properties: Readonly<Record<string, string>>; readonly cause?: StoredError };

/** Describes the error that is stored as the value of a job's step. Bytes in any other format become the message. */
export function readStepError(bytes: Uint8Array): { readonly message: string; readonly stack?: string } {
  const text = bytesText(bytes);
  try {
    const stored = JSON.parse(text) as StoredError;
    const thrown = toThrown(stored);
    // The stored stack trace of an error already includes those of its causes.
    const stack = stackOf('value' in stored ? thrown : { stack: (thrown as Error).stack });
    return { message: reasonOf(thrown), ...withoutUndefined({ stack }) };
  } catch {
    return { message: toNote(text) };
  }
}

function toThrown(stored: StoredError): unknown {
  if ('value' in stored) return fromTypedJson(stored.value);
  const properties = Object.entries(stored.properties).map(([key, text]) => [key, fromTypedJson(text)]);
  const cause = stored.cause && toThrown(stored.cause);
  return Object.assign(new Error('', { cause }), { stack: undefined }, Object.fromEntries(properties));
}
