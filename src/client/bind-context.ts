/** Whoever stores a callback binds it here. Otherwise it would see the `AsyncLocalStorage` of whichever request triggers it. */

import { AsyncResource } from 'node:async_hooks';
import { inRootContext } from './tracing/open-telemetry.ts';

/** Returns a callback that runs in the current asynchronous context. Any other value stays, for the caller to refuse. */
export function bindContext<Callback>(callback: Callback): Callback {
  if (typeof callback !== 'function') return callback;
  const context = new AsyncResource('KvorumCallback', { requireManualDestroy: true });
  const call = callback as (...given: unknown[]) => unknown;
  return ((...given: unknown[]) => context.runInAsyncScope(call, undefined, ...given)) as Callback;
}

/** Like `bindContext`, for a callback that outlives its request, and so leaves that request's trace. */
export function bindListener<Callback>(listener: Callback): Callback {
  return inRootContext(() => bindContext(listener));
}
