import type { JSX } from 'preact';
import type { ShownValue } from '../../sources/keys-data.ts';

/** Hex digits per line. */
const LINE_LENGTH = 64;

/** Shows a whole value, or says that it is truncated. */
export function KeyValue({
  value,
  label,
}: {
  readonly value: ShownValue;
  readonly label: string;
}): JSX.Element {
  return (
    <>
      <pre tabIndex={0} aria-label={label}>
        {readable(value)}
      </pre>
      {value.isCut && (
        <p class="dim">
          This value is truncated. <code>npx kvorum get</code> prints all of it.
        </p>
      )}
    </>
  );
}

/** Shows the start of a value in a table's cell. */
export function ValuePreview({ value: { form, shown, isCut } }: { readonly value: ShownValue }): JSX.Element {
  return (
    <code>
      {form === 'hex' && 'hex:'}
      {shown}
      {isCut && '…'}
    </code>
  );
}

/** Pretty-prints JSON if that is lossless, and formats binary values as rows of hex. */
function readable({ form, shown, isCut }: ShownValue): string {
  if (form === 'hex')
    return (shown.match(new RegExp(`.{1,${LINE_LENGTH}}`, 'g')) ?? [])
      .map((line) => line.replaceAll(/(..)(?!$)/g, '$1 '))
      .join('\n');
  if (isCut || !/^\s*[[{]/.test(shown)) return shown;
  try {
    const parsed: unknown = JSON.parse(shown);
    // Pretty-print only if the text survives a round trip, because parsing may round long numbers.
    return JSON.stringify(parsed) === shown ? JSON.stringify(parsed, undefined, 2) : shown;
  } catch {
    return shown;
  }
}
