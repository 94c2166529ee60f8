/** Formats a timestamp for display, in a form that every time flag accepts: `2026-01-31T12:00:00Z`. */
export function formatTimestamp(moment: Date | number): string {
  return new Date(moment).toISOString().replace(/\.\d+Z$/, 'Z');
}
