/** Whoever stores a callback binds it here. Otherwise it would see the `AsyncLocalStorage` of whichever request triggers it. */

import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';
import { shareAcrossCopies } from './share-across-copies.ts';
import { inRootContext } from './tracing/open-telemetry.ts';

/** Holds the ID, trace and deadline of the request that a joined server is handling. */
export const requestContexts: AsyncLocalStorage<unknown> = shareAcrossCopies(
  'requestContexts',
  new AsyncLocalStorage(),
);

/** Returns a callback that runs in the current asynchronous context. Any other value stays, for the caller to refuse. */
export function bindContext<Callback>(callback: Callback): Callback {
  if (typeof callback !== 'function') return callback;
  const context = new AsyncResource('KvorumCallback', { requireManualDestroy: true });
  const call = callback as (...args: unknown[]) => unknown;
  return ((...args: unknown[]) => context.runInAsyncScope(call, undefined, ...args)) as Callback;
}

/** Like `bindContext`, for a callback that outlives its request, and so leaves that request's trace and deadline. */
export function bindListener<Callback>(listener: Callback): Callback {
  const bind = (): Callback => inRootContext(() => bindContext(listener));
  // `requestContexts.run` is called only within a request, since it may turn on async hooks, which slow every promise.
  return requestContexts.getStore() === undefined ? bind() : requestContexts.run(undefined, bind);
}
