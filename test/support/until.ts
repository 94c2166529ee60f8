const POLL_MIN_MS = 5;
const POLL_MAX_MS = 25;
/** How long waits and the calls of shared fixtures may take. It only ends a hang, since a busy host is no failure. */
export const TIMEOUT_MS = 60_000;

/** Bound at load time, so that a wait also times out while a test has stopped the clock. */
const realNowMs = performance.now.bind(performance);

const pendingWaits = new Set<{ readonly what: string }>();

/**
 * Polls `probe` until it returns something other than `undefined` or `false`, and returns that. The interval grows
 * during a long wait.
 *
 * @param wait - the expected event, for the timeout error; optionally with a timeout other than 60 s
 */
export async function until<T>(
  wait: string | { readonly what: string; readonly timeoutMs: number },
  probe: () => Promise<T | undefined | false> | T | undefined | false,
): Promise<T> {
  const { what, timeoutMs } = typeof wait === 'string' ? { what: wait, timeoutMs: TIMEOUT_MS } : wait;
  const startMs = realNowMs();
  const pending = { what };
  pendingWaits.add(pending);
  try {
    while (pendingWaits.has(pending)) {
      const found = await probe();
      if (found !== undefined && found !== false) return found;
      const waitedMs = realNowMs() - startMs;
      if (waitedMs > timeoutMs) throw new Error(`timed out after ${timeoutMs} ms of waiting for: ${what}`);
      await new Promise((resolve) => {
        setTimeout(resolve, Math.min(POLL_MAX_MS, POLL_MIN_MS + waitedMs / 50));
      });
    }
  } catch (error) {
    if (pendingWaits.has(pending)) throw error;
  } finally {
    pendingWaits.delete(pending);
  }
  // A cancelled wait never settles, since its rejection would fail whichever test runs by then.
  return new Promise(() => undefined);
}

/** Cancels the pending waits, and returns what they were waiting for. */
export function cancelWaits(): readonly string[] {
  const events = Array.from(pendingWaits, ({ what }) => what);
  pendingWaits.clear();
  return events;
}
