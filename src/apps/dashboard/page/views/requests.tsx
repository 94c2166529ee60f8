import type { JSX } from 'preact';
import type { RequestState, RequestSummary } from '../../../../service/handled-request.ts';
import type { Health } from '../../dashboard-update.ts';
import type { RequestsData, TracedRequest } from '../../sources/requests-data.ts';
import { type Column, DataTable } from '../data-table.tsx';
import { GettingStarted } from '../getting-started.tsx';
import { HealthMark } from '../health-mark.tsx';
import { countText } from '../page-filter.ts';
import { urlWith, goTo, type PageLocation } from '../page-location.ts';
import { QueryForm } from '../query-form.tsx';
import { TimeBar } from '../time-bar.tsx';
import { timeText } from '../time-text.ts';
import type { ViewProps } from './view.ts';

const HEALTH: Readonly<Record<RequestState, Health>> = {
  failed: 'sick',
  slow: 'warning',
  refused: 'warning',
  good: 'fine',
};

/** Shows the recent requests that failed or were slow at the gateways. */
export function Requests({ pageState: { parts }, location, filter }: ViewProps): JSX.Element {
  const { requests = [], silent = [], followed = false, hasNoGateway } = parts as Partial<RequestsData>;
  return (
    <>
      <QueryForm
        label="Request id"
        text={location.get('id') ?? ''}
        verb="Trace"
        onQuery={(text) => goTo(urlWith(location, { id: text.trim() }))}
      />
      {followed !== false && followed.id === location.get('id') && <RequestTrace followed={followed} />}
      {silent.map((text) => (
        <p class="warning">A gateway is not responding: {text}</p>
      ))}
      {hasNoGateway === true ? (
        <GettingStarted area="gateway" />
      ) : (
        <DataTable
          title="Failed or slow requests"
          empty="No recent request has failed or been slow."
          rows={requests}
          keyOf={({ id }) => id}
          columns={columnsAt(location)}
          filter={filter}
          scope="the latest ones that the gateways retain"
          wordsOf={({ id, method, path, route, status, to = '', error = '' }) => [
            id,
            `${method} ${path}`,
            route,
            String(status),
            to,
            error,
          ]}
        />
      )}
    </>
  );
}

function columnsAt(location: PageLocation): readonly Column<RequestSummary>[] {
  return [
    {
      title: 'Request',
      cellOf: ({ id, method, path, state, error }) => (
        <>
          <HealthMark health={HEALTH[state]} />
          <a href={urlWith(location, { id })}>
            {method} {path}
          </a>
          <div class="dim">
            {error !== undefined && `${error} · `}
            {id}
          </div>
        </>
      ),
    },
    { title: 'Status', kind: 'number', cellOf: ({ status }) => status },
    { title: 'Duration', kind: 'number', cellOf: ({ tookMs }) => `${countText(Math.round(tookMs))} ms` },
    { title: 'Service', kind: 'optional long', cellOf: ({ to }) => to ?? '–' },
    { title: 'Time', kind: 'optional', cellOf: ({ startMs }) => timeText(startMs) },
  ];
}

/** Draws the trace of a request as a waterfall. */
function RequestTrace({ followed: { id, rows, errors } }: { readonly followed: TracedRequest }): JSX.Element {
  const wholeMs = Math.max(...rows.map(({ startMs, tookMs }) => startMs + tookMs));
  return (
    <section class="card" aria-label="Selected request">
      <h2>{id}</h2>
      {rows.length === 0 && <p>No gateway or service still has a trace of this request.</p>}
      {errors.map((error) => (
        <p class="sick">{error}</p>
      ))}
      {rows.length > 0 && (
        <DataTable
          title="Calls"
          rows={rows}
          keyOf={(row) => String(rows.indexOf(row))}
          columns={[
            {
              title: 'Call',
              cellOf: ({ branch, name }) => (
                <>
                  <span class="branch">{branch}</span>
                  {name}
                </>
              ),
            },
            { title: 'Response', cellOf: ({ outcome }) => outcome },
            { title: 'Took', kind: 'number', cellOf: ({ tookMs }) => `${tookMs.toFixed(1)} ms` },
            {
              title: 'Timeline',
              kind: 'optional',
              cellOf: ({ startMs, tookMs }) => (
                <TimeBar startMs={startMs} durationMs={tookMs} wholeMs={wholeMs} />
              ),
            },
          ]}
        />
      )}
    </section>
  );
}
