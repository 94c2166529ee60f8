import { expect, test } from 'vitest';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { child } from './child.ts';
import { FakedClock } from './faked-clock.ts';

/** Script that prints the offset of its wall clock from its monotonic clock, in seconds. */
const OFFSET_PRINTER = `
const beginMs = Date.now() - performance.now();
setInterval(() => console.log(Math.round((Date.now() - performance.now() - beginMs) / 1000)), 50);
`;
const HOUR = 3_600;
const noLibrary = FakedClock.missing() !== undefined;

/** Matches an offset in seconds. A stall between the script's first two clock readings shifts all its offsets. */
function isNear(offset: number): (line: string) => boolean {
  return (line) => Math.abs(Number(line) - offset) < 60;
}

async function jumps(fromInside: boolean): Promise<void> {
  const clock = new FakedClock(temporaryDirectory(), 'c', { fromInside });
  const printer = child(OFFSET_PRINTER, clock.environment);
  await printer.until('the right time', isNear(0));
  clock.setOffset(HOUR);
  await printer.until('an hour later', isNear(HOUR));
  clock.setOffset(-10 * HOUR);
  await printer.until('ten hours earlier', isNear(-10 * HOUR));
  clock.setOffset(0);
  await printer.until('the right time again', isNear(0));
  if (fromInside) expect(clock.hits).toBeGreaterThan(0);
}

test('an in-process shim can make the wall clock jump', () => jumps(true));

test.skipIf(noLibrary)('libfaketime can make the wall clock of a process jump', () => jumps(false));

test.skipIf(noLibrary)('both clocks of a process can run at a different rate', async () => {
  const clock = new FakedClock(temporaryDirectory(), 'c', { fromInside: false });
  clock.rate = 2;
  const printer = child(
    'setInterval(() => console.log(Math.round(performance.now())), 20)',
    clock.environment,
  );
  const first = Number(await printer.next());
  const beginMs = performance.now();
  await printer.until('a clock that runs ahead', (line) => {
    const ownMs = Number(line) - first;
    return ownMs > 1_000 && ownMs / (performance.now() - beginMs) > 1.3;
  });
});
