import { StoreError } from '../../src/lib/base/errors.ts';

/** The outcome of writing an import's steps. */
export interface WrittenSteps<Step> {
  readonly written: readonly Step[];
  /** Steps that may or may not have taken effect. */
  readonly unknown: readonly Step[];
  /** The first error, which aborted the import. */
  readonly error?: unknown;
}

/**
 * Writes the steps concurrently. After the first error it starts no more, and waits for those in flight.
 *
 * @param inFlightMax - maximum number of steps in flight
 * @param onWritten - called after each step with the number of steps written so far
 */
export async function writeSteps<Step>(
  steps: readonly Step[],
  inFlightMax: number,
  write: (step: Step) => Promise<void>,
  onWritten: (count: number) => void = () => undefined,
): Promise<WrittenSteps<Step>> {
  const written: Step[] = [];
  const unknown: Step[] = [];
  const errors: unknown[] = [];
  const waiting = steps.values();
  const runWorker = async (): Promise<void> => {
    while (errors.length === 0) {
      const { done, value: step } = waiting.next();
      if (done === true) return;
      try {
        await write(step);
        written.push(step);
        onWritten(written.length);
      } catch (error) {
        errors.push(error);
        if (error instanceof StoreError && error.outcome === 'unknown') unknown.push(step);
      }
    }
  };
  await Promise.all(Array.from({ length: inFlightMax }, runWorker));
  return { written, unknown, ...(errors.length > 0 && { error: errors[0] }) };
}

/** Formats the line numbers of steps as sorted ranges, such as `2-4, 7`. */
export function linesOf(steps: readonly { readonly line: number }[]): string {
  const ranges: [number, number][] = [];
  for (const line of steps.map((step) => step.line).toSorted((one, other) => one - other)) {
    const last = ranges.at(-1);
    if (last?.[1] === line - 1) last[1] = line;
    else ranges.push([line, line]);
  }
  return ranges.map(([from, to]) => (from === to ? `${from}` : `${from}-${to}`)).join(', ');
}
