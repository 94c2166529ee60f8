/** Returns a human-readable reason why a process did not respond. */
export function noResponseReason(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error.name === 'TimeoutError') return 'it did not respond in time';
  // `fetch` hides the reason in the cause.
  return error.cause instanceof Error ? error.cause.message : error.message;
}
