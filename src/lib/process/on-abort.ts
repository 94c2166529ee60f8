interface Listener {
  readonly actions: Set<() => void>;
  readonly run: () => void;
}

/** For each `AbortSignal` in use, the one `abort` listener that all of its calls and watches share. */
const LISTENERS = new WeakMap<AbortSignal, Listener>();

/**
 * Calls `action` when the signal is aborted. Returns a function that unregisters it.
 *
 * All calls that share a signal share one listener, because adding a listener takes time in proportion to those that exist.
 * The listener is removed together with its last action.
 */
export function onAbort(signal: AbortSignal, action: () => void): () => void {
  const { actions, run } = LISTENERS.get(signal) ?? listen(signal);
  actions.add(action);
  return () => {
    actions.delete(action);
    if (actions.size > 0 || LISTENERS.get(signal)?.actions !== actions) return;
    LISTENERS.delete(signal);
    signal.removeEventListener('abort', run);
  };
}

/** Waits for work that may ignore the signal. Rejects with the signal's reason if it aborts during the wait. */
export function untilAborted<Result>(promise: Promise<Result>, signal: AbortSignal): Promise<Result> {
  return new Promise((resolve, reject) => {
    const unlisten = onAbort(signal, () => reject(signal.reason));
    void promise.then(resolve, reject).then(unlisten);
  });
}

function listen(signal: AbortSignal): Listener {
  const actions = new Set<() => void>();
  const run = (): void => {
    LISTENERS.delete(signal);
    for (const action of actions) action();
  };
  const listener = { actions, run };
  signal.addEventListener('abort', run, { once: true });
  LISTENERS.set(signal, listener);
  return listener;
}
