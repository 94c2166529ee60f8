import { context } from '../context.ts';
import { printJson, toJsonBytes } from './output.ts';

/** Prints the bytes of a value unchanged, adding a newline only on a terminal. */
export function printValue(value: Uint8Array): void {
  context().stdout.write(value);
  if (context().stdout.isTTY) context().stdout.write('\n');
}

/** Prints the result of a change with `--previous`: the former value if there was one, or both as JSON. */
export function printPrevious(
  { json }: { readonly json?: boolean },
  result: object,
  previous: Uint8Array | undefined,
): void {
  if (json === true) printJson({ ...result, previous: previous && toJsonBytes(previous) });
  else if (previous !== undefined) printValue(previous);
}
