import type { ComponentChildren, JSX } from 'preact';
import { type DiffRow, type NumberedDiff, numberedDiff } from '../../../lib/diff/numbered-diff.ts';
import { plural } from '../../../lib/text/plural.ts';

const SIGNS = { same: ' ', removed: '-', added: '+' } as const;
/** Labels for the characters that would change invisibly. */
const LABELS: Readonly<Record<string, string>> = { '\r': 'CR', '\ufeff': 'BOM' };

/** Shows a diff with line numbers and marked words. Long lines wrap, and a long diff scrolls, by keyboard too. */
export function DiffTable({
  diff: { rows, omitted, added, removed },
}: {
  readonly diff: NumberedDiff;
}): JSX.Element {
  if (rows.length === 0) return <p class="dim">No lines differ.</p>;
  // Most one-line values have no line break, which is worth a label only if it changes.
  const unterminated = rows.filter(
    (row) => row !== 'gap' && row.kind !== 'same' && !row.parts.join('').endsWith('\n'),
  );
  const changedBreak = unterminated.length === 1 && added > 0 && removed > 0 ? unterminated[0] : undefined;
  return (
    <>
      <p class="dim">
        {plural(added, 'line')} added, {removed} removed
      </p>
      <div class="diff" role="group" tabIndex={0} aria-label="Changed lines">
        {rows.map((row) =>
          row === 'gap' ? <div class="gap">…</div> : <Line row={row} lacksBreak={row === changedBreak} />,
        )}
      </div>
      {omitted > 0 && <p class="dim">{omitted} more lines are omitted.</p>}
    </>
  );
}

/** As a component, it compares only while its dialog is open, and not at every keystroke. */
export function TextDiff({
  before,
  after,
}: {
  readonly before: string;
  readonly after: string;
}): JSX.Element {
  return <DiffTable diff={numberedDiff(before, after)} />;
}

function Line({
  row: { kind, before, after, parts },
  lacksBreak,
}: {
  readonly row: DiffRow;
  readonly lacksBreak: boolean;
}): JSX.Element {
  const textOf = (part: string): ComponentChildren =>
    part
      .replace('\n', '')
      .split(/([\r\ufeff])/)
      .map((segment, at) =>
        at % 2 === 0 ? segment : kind !== 'same' && <span class="tag">{LABELS[segment]}</span>,
      );
  return (
    <div class={kind}>
      <span class="line-number">{before}</span>
      <span class="line-number">{after}</span>
      <code>
        {SIGNS[kind]}{' '}
        {parts.map((part, at) => (at % 2 === 0 || part === '' ? textOf(part) : <mark>{textOf(part)}</mark>))}
        {lacksBreak && <span class="tag">no line break</span>}
      </code>
    </div>
  );
}
