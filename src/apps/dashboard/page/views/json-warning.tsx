import type { JSX } from 'preact';
import { findJsonError, isJsonName } from '../../../../lib/config/find-json-error.ts';

/** In a dialog that saves a key, warns of a value that `import` would refuse as JSON. */
export function JsonWarning({
  name,
  value,
}: {
  readonly name: string;
  readonly value: string;
}): JSX.Element | undefined {
  const error = isJsonName(name) ? findJsonError(value) : undefined;
  if (error === undefined) return undefined;
  return (
    <p class="warning">
      <strong>This value is not valid JSON</strong>: {error}. Save it anyway?
    </p>
  );
}
