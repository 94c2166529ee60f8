/** Maximum number of names that an error lists. */
const NAMES_MAX = 30;

/** Returns the end of an error about an unknown name, such as `(accepted: limit, after)`. */
export function listAccepted(names: Iterable<string>): string {
  const all = [...names];
  const more = all.length > NAMES_MAX ? `, and ${all.length - NAMES_MAX} more` : '';
  return `(accepted: ${all.slice(0, NAMES_MAX).join(', ') || 'none'}${more})`;
}
