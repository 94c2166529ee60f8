import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import type { Health, UnservedRow } from '../../dashboard-update.ts';
import type { RouteRow, RoutesData, TriedRequest } from '../../sources/routes-data.ts';
import { type Column, DataTable } from '../data-table.tsx';
import { GettingStarted } from '../getting-started.tsx';
import { urlWith, goTo } from '../page-location.ts';
import { QueryForm } from '../query-form.tsx';
import type { ViewProps } from './view.ts';

interface CheckedRoute extends RouteRow {
  readonly health?: Health;
  readonly notes: readonly string[];
}

const COLUMNS: readonly Column<CheckedRoute>[] = [
  {
    title: 'Matches',
    cellOf: ({ fits, conditions, isDefault }) => (
      <>
        {fits}
        {isDefault && <span class="tag plain">built in, for the shop</span>}
        {conditions.map((condition) => (
          <div class="dim">{condition}</div>
        ))}
      </>
    ),
  },
  { title: 'Destination', kind: 'long', cellOf: ({ to }) => to },
  { title: 'Policies', kind: 'optional dim long', cellOf: ({ policies }) => policies.join(', ') },
];

/** Shows the routes in the order in which gateways match them, and where a test request would go. */
export function Routes({ pageState: { parts, unserved }, location, filter }: ViewProps): JSX.Element {
  const { revision, routes = [], total = 0, byFile = 0, tried, hasNoGateway } = parts as Partial<RoutesData>;
  const rows = useMemo(() => withHealth(routes, unserved), [routes, unserved]);
  if (revision === 0 && !location.has('try') && hasNoGateway === true)
    return <GettingStarted area="gateway" />;
  return (
    <>
      <QueryForm
        label="Try a request"
        text={location.get('try') ?? ''}
        example="GET /v1/products"
        verb="Try"
        onQuery={(text) => goTo(urlWith(location, { try: text.trim() }))}
      />
      {tried !== undefined && tried !== false && <Tried tried={tried} />}
      {byFile > 0 && (
        <p class="warning">
          {byFile === 1 ? 'One gateway uses a file' : `${byFile} gateways use files`} instead of this
          configuration.
        </p>
      )}
      <DataTable
        title={`Routes${revision ? ` of revision ${revision}` : ''}, most specific first`}
        rows={rows}
        keepsOrder
        notesOf={({ notes }) => notes}
        total={total}
        keyOf={({ name }) => name}
        columns={COLUMNS}
        filter={filter}
        wordsOf={({ name, fits, conditions, to, policies }) => [name, fits, to, ...conditions, ...policies]}
        isChosen={({ name }) => tried !== false && tried?.route === name}
      />
    </>
  );
}

function withHealth(routes: readonly RouteRow[], unserved: readonly UnservedRow[]): readonly CheckedRoute[] {
  const names = new Set(unserved.map(({ service }) => service));
  return routes.map((route) => {
    const down = route.services.filter((name) => names.has(name));
    const health = down.length === 0 ? 'fine' : down.length < route.services.length ? 'warning' : 'sick';
    // A default route may be unused, so only a problem is marked.
    const isMarked = !route.isDefault || down.length > 0;
    return {
      ...route,
      ...(isMarked && { health }),
      notes: down.map((name) => `${name} has no healthy instance.`),
    };
  });
}

function Tried({ tried: { text, rules, instances } }: { readonly tried: TriedRequest }): JSX.Element {
  const instancesText =
    instances === undefined ? 'You have no permission to read the services' : instances.join(', ') || 'none';
  return (
    <section class="card" aria-label="Result">
      <p>{text}</p>
      {rules.length > 0 && (
        <dl>
          {rules.map(([rule, value]) => (
            <>
              <dt>{rule}</dt>
              <dd>{value}</dd>
            </>
          ))}
          <dt>instances</dt>
          <dd>{instancesText}</dd>
        </dl>
      )}
    </section>
  );
}
