import type { promiseHooks } from 'node:v8';
import { nextTick } from '../../lib/process/node-globals.ts';

/**
 * Calls `start`, and then `end` once the microtask queue is empty. No timer or I/O callback can run in between.
 *
 * A handler may await a rejected promise only in a later turn, which must not count as an unhandled rejection. So every
 * promise that settles during the turn is marked as handled, if the runtime has a hook that reports them.
 */
export async function runTurn(start: () => void, end: () => void): Promise<void> {
  // The rest must run in a microtask: only then does the `nextTick` below wait until the microtask queue is empty.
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
