export type Row = readonly (string | undefined)[];

/** Formats a table, without its empty columns. */
export function table(head: Row, rows: readonly Row[]): string {
  const isUsed = head.map((_, column) => rows.some((row) => (row[column] ?? '') !== ''));
  const lines = [head, head.map(() => '---'), ...rows];
  return lines.map((row) => rowText(row.filter((_, column) => isUsed[column]))).join('');
}

function rowText(cells: Row): string {
  return `| ${cells.map((cell = '') => cell.replaceAll(/\s+/g, ' ').replaceAll(/\\?\|/g, '\\|')).join(' | ')} |\n`;
}

/** Formats inline code. An absent or empty text gives an empty string. */
export function code(text = ''): string {
  return text === '' ? '' : `\`${text}\``;
}

/** Formats a code block. The manual's tests run only blocks tagged `ts`, `js` or `sh`. */
export function fenced(language: string, text: string): string {
  return `\`\`\`${language}\n${text.trim()}\n\`\`\``;
}

/** Joins the non-empty parts with blank lines. */
export function paragraphs(parts: readonly string[]): string {
  const texts = parts.map((part) => part.trim()).filter((part) => part !== '');
  return `${texts.join('\n\n')}\n`;
}

/** Escapes `<` outside inline code, where Markdown would treat it as HTML. */
export function escapeHtml(text: string): string {
  return text.replaceAll(/`[^`]*`|</g, (match) => (match === '<' ? '&lt;' : match));
}

/** Returns the anchor of a heading, as GitHub generates it. */
export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}\s_-]/gu, '')
    .trim()
    .replaceAll(' ', '-');
}

/** Formats a link to a heading, by default on the same page. */
export function linkTo(heading: string, page = ''): string {
  return `[${heading}](${page}#${anchorOf(heading)})`;
}
