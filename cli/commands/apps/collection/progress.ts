import { note } from '../../../output/output.ts';

const PROGRESS_INTERVAL_MS = 2_000;

/** Returns a function that prints a line of progress, unless the last one is recent. With `--json` it prints nothing. */
export function startProgress({ json }: { readonly json?: boolean }): (line: string) => void {
  let printedMs = performance.now();
  return (line) => {
    if (json === true || performance.now() - printedMs < PROGRESS_INTERVAL_MS) return;
    printedMs = performance.now();
    note(line);
  };
}
