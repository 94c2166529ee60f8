/** Maximum number of subjects that are remembered. Beyond it, the oldest may cause a warning again. */
const SUBJECTS_MAX = 1_000;
const WARNED = new Set<string>();

/** Emits a process warning, unless there has been one with this code and subject. */
export function warnOnce(
  message: string,
  { code, subject = message }: { readonly code: string; readonly subject?: string },
): void {
  const known = `${code} ${subject}`;
  if (WARNED.has(known)) return;
  const [oldest = ''] = WARNED;
  if (WARNED.size === SUBJECTS_MAX) WARNED.delete(oldest);
  WARNED.add(known);
  process.emitWarning(message, { code });
}

/** Lets every warning be emitted again. Test files that share a process need it to be independent of each other. */
export function forgetWarnings(): void {
  WARNED.clear();
}
