import type { promiseHooks } from 'node:v8';
import { nextTick } from '../../lib/process/node-globals.ts';

/**
 * Calls `start`, and then `end` once the microtask queue is empty. No timer or I/O callback can run in between.
 *
 * A promise that a handler will await in a later turn must not count as an unhandled rejection now. So every promise
 * that settles meanwhile is marked as handled, where the runtime can report those.
 */
export async function runTurn(start: () => void, end: () => void): Promise<void> {
  await new Promise(nextTick);
  const settled: Promise<unknown>[] = [];
  const unhook = onSettled((promise) => settled.push(promise));
  await new Promise<void>((resolve) => {
    nextTick(() => {
      unhook?.();
      end();
      for (const promise of settled) promise.catch(ignore);
      resolve();
    });
    start();
  });
}

/** Returns the function that removes the hook; undefined in Bun and in some versions of Deno, which have no such hook. */
function onSettled(hook: (promise: Promise<unknown>) => void): (() => void) | undefined {
  try {
    const hooks: typeof promiseHooks = process.getBuiltinModule('node:v8').promiseHooks;
    return hooks.onSettled(hook) as () => void;
  } catch {
    return undefined;
  }
}

export function ignore(): void {}
