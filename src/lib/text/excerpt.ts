const EXCERPT_LENGTH_MAX = 60;

/** Returns the start of a text, for a message that quotes a value. */
export function excerpt(text: string): string {
  return text.length <= EXCERPT_LENGTH_MAX
    ? text
    : `${text.slice(0, EXCERPT_LENGTH_MAX - 3).replace(/[\ud800-\udbff]$/, '')}...`;
}
