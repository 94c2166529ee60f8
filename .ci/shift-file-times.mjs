/**
 * Adds `FAKETIME` seconds to the `mtimeMs` of files that were written today. libfaketime shifts the clock, but cannot
 * intercept the system call with which Node.js reads file times. A time that a test has set is shifted already.
 */
import { statSync } from 'node:fs';

const DAY_MS = 86_400_000;
const shiftMs = Number(process.env.FAKETIME) * 1000;
const realStartMs = Date.now() - shiftMs;

Object.defineProperty(Object.getPrototypeOf(statSync('/')), 'mtimeMs', {
  set(timeMs) {
    const value = Math.abs(timeMs - realStartMs) < DAY_MS ? timeMs + shiftMs : timeMs;
    Object.defineProperty(this, 'mtimeMs', { value, enumerable: true, writable: true });
  },
});
