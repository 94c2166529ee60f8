/** Human-readable byte sizes, such as `64k` or `1.5GiB`: one parser for flags, environment variables and configuration. */

const UNITS = ['', 'k', 'm', 'g', 't'];

/** Describes what {@link readSize} accepts, as a phrase that follows "must be". */
export const SIZES = 'a size such as `64k`, `10MB` or `1.5GiB`';

/**
 * Parses a size to bytes. Units such as `MB` are powers of 1,000. Units such as `MiB`, and single letters as in other
 * tools, are powers of 1,024. Returns undefined if the text is not a size, such as `1.5` without a unit.
 */
export function readSize(text: string): number | undefined {
  const [, digits, unit = '', rest = ''] =
    /^(\d{1,15}(?:\.\d{1,9}(?= ?[kmgt]))?) ?([kmgt]?)(i?b?)$/i.exec(text.trim()) ?? [];
  const base = /^b$/i.test(rest) ? 1_000 : 1_024;
  const bytes = Math.round(Number(digits) * base ** UNITS.indexOf(unit.toLowerCase()));
  return Number.isSafeInteger(bytes) ? bytes : undefined;
}

/** Formats a number of bytes, such as 640 B, 3.4 MiB or 12 GiB. */
export function sizeText(bytes: number): string {
  let size = bytes;
  let unit = 0;
  for (; size >= 1_024 && unit < UNITS.length - 1; unit++) size /= 1_024;
  if (unit === 0) return `${bytes} B`;
  return `${size < 10 ? size.toFixed(1) : Math.round(size)} ${UNITS[unit]?.toUpperCase()}iB`;
}
