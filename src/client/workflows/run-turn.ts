import type { HookCallbacks, promiseHooks } from 'node:v8';
import { nextTick } from '../../lib/process/node-globals.ts';

/**
 * Calls `start`, and then `end` once the microtask queue is empty. No timer or I/O callback can run in between.
 *
 * @param observe - starts to observe the turn's promises, and returns the function that stops it
 */
export async function runTurn(start: () => void, end: () => void, observe: () => () => void): Promise<void> {
  // The rest must run in a microtask: only then does the `nextTick` below wait until the microtask queue is empty.
  await new Promise(nextTick);
  await new Promise<void>((resolve) => {
    const stopObserving = observe();
    nextTick(() => {
      stopObserving();
      end();
      resolve();
    });
    start();
  });
}

/**
 * Marks every promise that settles as handled, until the returned function is called. A handler may await a rejected
 * promise only in a later turn, which must not count as an unhandled rejection.
 */
export function ignoreRejections(): () => void {
  const settled: Promise<unknown>[] = [];
  const unhook = hookPromises({ settled: (promise) => void settled.push(promise) });
  return () => {
    unhook?.();
    for (const promise of settled) promise.catch(ignore);
  };
}

/** Returns the function that removes the hooks; undefined in Bun and in some versions of Deno, which have none. */
export function hookPromises(callbacks: HookCallbacks): (() => void) | undefined {
  try {
    const hooks: typeof promiseHooks = process.getBuiltinModule('node:v8').promiseHooks;
    return hooks.createHook(callbacks) as () => void;
  } catch {
    return undefined;
  }
}

export function ignore(): void {}
