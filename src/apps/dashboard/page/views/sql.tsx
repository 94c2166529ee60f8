import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { CSRF_HEADER } from '../../../shared/csrf-header.ts';
import type { SqlCell, SqlEvent, SqlRequest } from '../../sql/sql-messages.ts';
import { DataTable } from '../data-table.tsx';
import { countText } from '../page-filter.ts';
import type { ViewProps } from './view.ts';

const EXAMPLE = 'SELECT status, count(*) FROM tickets GROUP BY status';
const STARTED: SqlEvent = { kind: 'progress', documents: 0, total: 0 };

/** Runs a statement with the viewer's permissions. The statement is not in the URL, since it may quote personal data. */
export function Sql({ pageState, filter }: ViewProps): JSX.Element {
  const [statement, setStatement] = useState('');
  const [event, setEvent] = useState<SqlEvent>();
  const running = useRef<AbortController>(undefined);
  useEffect(() => () => running.current?.abort(), []);
  if (pageState.hasSql === false)
    return (
      <p class="card">
        A gateway runs no SQL. Use <code>npx kvorum dashboard</code> or <code>npx kvorum sql</code>.
      </p>
    );
  const isRunning = event?.kind === 'progress';
  const submit = (submitted: Event): void => {
    submitted.preventDefault();
    if (isRunning) return;
    running.current = new AbortController();
    setEvent(STARTED);
    void run({ statement }, setEvent, running.current.signal);
  };
  return (
    <>
      <form class="card" onSubmit={submit}>
        <label>
          Statement (read-only; each collection is a table)
          <textarea
            rows={6}
            required
            spellcheck={false}
            placeholder={EXAMPLE}
            value={statement}
            onInput={({ currentTarget }) => setStatement(currentTarget.value)}
            onKeyDown={(key) => key.key === 'Enter' && (key.ctrlKey || key.metaKey) && submit(key)}
          />
        </label>
        <div class="controls">
          <button type="submit" disabled={isRunning} title="Ctrl+Enter">
            Run
          </button>
          <button type="button" disabled={!isRunning} onClick={() => running.current?.abort()}>
            Cancel
          </button>
          <span role="status" class={event?.kind === 'failure' ? 'sick' : 'dim'}>
            {event && statusOf(event)}
          </span>
        </div>
      </form>
      {event?.kind === 'result' && <Result result={event} filter={filter} />}
    </>
  );
}

function Result({
  result,
  filter,
}: { readonly result: SqlEvent & { readonly kind: 'result' } } & Pick<ViewProps, 'filter'>): JSX.Element {
  const { columns, rows, isTruncated, note } = result;
  const isNumber = (at: number): boolean =>
    rows.every((row) => row[at]?.type === 'number' || row[at]?.type === 'null');
  return (
    <>
      {note !== '' && <p class="warning">{note}</p>}
      <DataTable<{ readonly at: number; readonly cells: readonly SqlCell[] }>
        title="Result"
        kind="grid"
        rows={rows.map((cells, at) => ({ at, cells }))}
        keyOf={({ at }) => String(at)}
        keepsOrder
        filter={filter}
        wordsOf={({ cells }) => cells.map(({ text }) => text)}
        {...(isTruncated && {
          scope: 'the first of the result',
          coverage: 'Only the first rows. npx kvorum sql prints all.',
        })}
        columns={columns.map((title, at) => ({
          title,
          kind: isNumber(at) ? 'number' : '',
          cellOf: ({ cells }) => valueOf(cells[at]),
        }))}
      />
    </>
  );
}

function valueOf(cell: SqlCell | undefined): JSX.Element {
  return (
    <span class={cell?.type === 'null' ? 'dim' : `value is-${cell?.type}`} title={cell?.text}>
      {cell?.text}
    </span>
  );
}

function statusOf(event: SqlEvent): string {
  if (event.kind === 'failure') return event.text;
  if (event.kind === 'result')
    return event.revision === 0 ? 'Done.' : `Snapshot at revision ${event.revision}.`;
  const { documents, total } = event;
  return documents < total ? `Loaded ${countText(documents)} of ${countText(total)} documents…` : 'Running…';
}

async function run(
  request: SqlRequest,
  onEvent: (event: SqlEvent) => void,
  signal: AbortSignal,
): Promise<void> {
  const headers = { 'content-type': 'application/json', [CSRF_HEADER]: '1' };
  let last = STARTED;
  try {
    const response = await fetch('sql', { method: 'POST', headers, body: JSON.stringify(request), signal });
    if (!response.ok || response.body === null)
      return onEvent({ kind: 'failure', text: await response.text() });
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    let rest = '';
    for (let read = await reader.read(); !read.done; read = await reader.read()) {
      const lines = (rest + read.value).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) onEvent((last = JSON.parse(line) as SqlEvent));
    }
  } catch {
    // The error is ignored, because the last event shows below whether the response was complete.
  }
  if (last.kind === 'progress')
    onEvent({ kind: 'failure', text: signal.aborted ? 'Cancelled.' : 'The dashboard is not responding.' });
}
