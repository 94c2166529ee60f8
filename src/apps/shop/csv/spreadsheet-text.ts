/**
 * Maximum length of a text that is escaped as a formula. Spreadsheets interpret some CSV texts as formulas, numbers,
 * money or dates: `=1+1`, `00123`, `50 €`, `1-2`. Such a text is written as the formula `="00123"`, which evaluates to
 * the text. A formula holds at most 255 characters, so a longer text is prefixed with an apostrophe instead.
 */

const FORMULA_TEXT_LENGTH_MAX = 255;
const STARTS_FORMULA = /^\s*[=+\-@']/;
/** Numbers that every spreadsheet shows in full. */
const PLAIN_NUMBER = /^(0|[1-9]\d{0,10})$/;
const BOOLEAN = /^(true|false|wahr|falsch|vrai|faux|vero|falso|verdadero|verdadeiro)$/i;
const FORMULA_ERROR = /^#[\p{L}\d/]+[!?]?$/u;
/** Languages whose month names spreadsheets may recognise. */
const LANGUAGES = ['en', 'de', 'fr', 'es', 'it', 'nl', 'pl', 'pt', 'sv', 'da', 'cs'];
const OTHER_WORDS = 'am pm euro eur usd gbp chf jpy cny krw sek nok dkk kr pln czk st nd rd th'.split(' ');
/** Matches a single letter after a digit that can be part of a number or time: the exponent in `1E5`, or p.m. in `9 p`. */
const LETTER = /(?<=\p{Nd}\s?)[adeptz](?!\p{L})/giu;

let dateAndAmountWords: ReadonlySet<string> | undefined;

/** Escapes a text so that a spreadsheet displays it unchanged. This also prevents CSV formula injection. */
export function toSpreadsheetText(text: string): string {
  const isFormula = STARTS_FORMULA.test(text);
  if (text.length > FORMULA_TEXT_LENGTH_MAX || /[\r\n]/.test(text)) return isFormula ? `'${text}` : text;
  const isOther = isNumberOrDate(text) || BOOLEAN.test(text) || FORMULA_ERROR.test(text);
  return isFormula || isOther ? `="${text.replaceAll('"', '""')}"` : text;
}

/** Formats one line of CSV (RFC 4180). */
export function formatCsvRow(cells: readonly string[], separator: string): string {
  const quoted = (cell: string): string =>
    cell.includes(separator) || /["\r\n]|^\s|\s$/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell;
  return `${cells.map(quoted).join(separator)}\r\n`;
}

/** Reverses {@link toSpreadsheetText}. Other cells are returned unchanged. */
export function fromSpreadsheetText(cell: string): string {
  const [, quoted] = /^="((?:[^"]|"")*)"$/.exec(cell) ?? [];
  if (quoted !== undefined) return quoted.replaceAll('""', '"');
  return cell.startsWith("'") && STARTS_FORMULA.test(cell.slice(1)) ? cell.slice(1) : cell;
}

/**
 * Whether a spreadsheet may read the text as a number, amount or date: it has digits, and no words other than month
 * names, currencies and the like.
 */
function isNumberOrDate(text: string): boolean {
  if (!/\p{Nd}/u.test(text) || PLAIN_NUMBER.test(text)) return false;
  dateAndAmountWords ??= new Set([...LANGUAGES.flatMap(monthsIn), ...OTHER_WORDS]);
  const words =
    text
      .replaceAll(LETTER, '')
      .toLowerCase()
      .match(/\p{L}+/gu) ?? [];
  return words.every((word) => dateAndAmountWords?.has(word));
}

function monthsIn(language: string): readonly string[] {
  return (['long', 'short'] as const).flatMap((month) => {
    const format = new Intl.DateTimeFormat(language, { month, day: 'numeric', timeZone: 'UTC' });
    const dates = Array.from({ length: 12 }, (_, at) => format.format(Date.UTC(2024, at)));
    return dates.flatMap((date) => date.toLowerCase().match(/\p{L}+/gu) ?? []);
  });
}
