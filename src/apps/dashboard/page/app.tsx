import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { Brand } from '../../shared/page/brand.tsx';
import { Endpoints } from './action-button.tsx';
import { IsKnown } from './data-table.tsx';
import { HealthMark } from './health-mark.tsx';
import type { PageState } from './live-state.ts';
import { filterIn } from './page-filter.ts';
import { draftSubjectOf, urlWith, type PageLocation, serverQueryOf } from './page-location.ts';
import { SearchControls } from './search-controls.tsx';
import { timeText } from './time-text.ts';
import { Drafts } from './use-draft.ts';
import type { View } from './views/view.ts';
import { VIEW_GROUPS, viewNamed } from './views/views.ts';

export interface AppProps {
  readonly pageState: PageState;
  readonly location: PageLocation;
  readonly isConnected: boolean;
}

/** The state at the time the viewer paused the page, and the view that was showing. */
interface Pause {
  readonly pageState: PageState;
  readonly query: string;
  readonly sinceMs: number;
}

const MISSING_PERMISSIONS = {
  nodes: 'To see the nodes, you need the role observer.',
  services: 'To see the services, you need a role with --read registry.',
} as const;

export function App({ pageState: live, location, isConnected }: AppProps): JSX.Element {
  const [pause, setPause] = useState<Pause>();
  const view = viewNamed(location.get('view'));
  const query = serverQueryOf(location);
  // A pause applies only to the view in which it started, and keeps no data that the viewer has lost.
  const isPaused = pause?.query === query && pause.pageState.resets === live.resets;
  useLayoutEffect(() => setPause(undefined), [query, live.resets]);
  const page = isPaused ? pause.pageState : live;
  const cluster = live.summary?.cluster;
  useEffect(() => {
    document.title = [view.title, cluster, 'Kvorum'].filter(Boolean).join(' – ');
  }, [view, cluster]);
  const drafts = useMemo(() => new Map(), [draftSubjectOf(location)]);
  const { problem, isDenied } = page.parts;
  // The SQL page has no data source, and shows only the results of its own requests.
  const isKnown = view.name === 'sql' || (problem === '' && page.summary?.isUnreachable !== true);
  const isOneItem = location.has('run') || (location.has('collection') && location.has('key'));
  return (
    <>
      <header>
        <Brand />
        {cluster !== undefined && (
          <span class="cluster" title={cluster}>
            cluster <strong>{cluster}</strong>
          </span>
        )}
        <Navigation current={view} hasSql={live.hasSql === true} />
      </header>
      <main>
        <Headline summary={live.summary} isConnected={isConnected} />
        <div class="controls toolbar">
          <h2>{view.title}</h2>
          {!isOneItem && <SearchControls view={view} location={location} />}
          <button
            type="button"
            aria-pressed={isPaused}
            onClick={() => setPause(isPaused ? undefined : { pageState: live, query, sinceMs: Date.now() })}
          >
            Pause
          </button>
        </div>
        {isPaused && (
          <p class="warning">Paused since {timeText(pause.sinceMs)}. Only the headline is current.</p>
        )}
        {typeof problem === 'string' && problem !== '' && (
          <p class={isDenied ? 'card denied' : 'sick'}>
            {isDenied ? 'Permission denied' : 'This view is currently unavailable'}: {problem}
          </p>
        )}
        <Endpoints.Provider value={endpointsOf(page)}>
          <IsKnown.Provider value={isKnown}>
            <Drafts.Provider value={drafts}>
              <view.Content
                key={`${view.name} ${live.resets}`}
                pageState={page}
                location={location}
                filter={filterIn(location)}
              />
            </Drafts.Provider>
          </IsKnown.Provider>
        </Endpoints.Provider>
      </main>
    </>
  );
}

/** Prefers the nodes that respond directly, since behind a published port, a member's address may lead to another cluster. */
function endpointsOf({ nodes, summary }: PageState): readonly string[] {
  if (summary?.endpoints !== undefined) return summary.endpoints;
  const responding = nodes.filter(({ behind, relayedBy }) => behind !== undefined && relayedBy === undefined);
  return (responding.length > 0 ? responding : nodes).map(({ address }) => address);
}

/** The cluster summary. Screen readers announce it when it changes. */
function Headline({
  summary,
  isConnected,
}: {
  readonly summary: PageState['summary'];
  readonly isConnected: boolean;
}): JSX.Element {
  return (
    <div role="status" class={`banner is-${summary?.health ?? 'unknown'}`}>
      <h1>
        {summary !== undefined && <HealthMark health={summary.health} />}
        {summary?.text ?? 'Waiting for the nodes to respond.'}
      </h1>
      {summary?.denied?.map((part) => (
        <p class="dim">{MISSING_PERMISSIONS[part]}</p>
      ))}
      {summary?.isUnreachable && <p>Any values below are the last known ones.</p>}
      {!isConnected && summary !== undefined && (
        <p class="sick">The dashboard is not responding. This is the last known state.</p>
      )}
    </div>
  );
}

function Navigation({ current, hasSql }: { readonly current: View; readonly hasSql: boolean }): JSX.Element {
  return (
    <nav aria-label="Views">
      {Object.entries(VIEW_GROUPS).map(([group, views]) => (
        <div key={group} role="group" aria-label={group}>
          <span aria-hidden="true">{group}</span>
          <div>
            {views
              .filter(({ name }) => hasSql || name !== 'sql')
              .map(({ name, title }) => (
                <a
                  key={name}
                  href={urlWith(new URLSearchParams(), { view: name })}
                  aria-current={name === current.name ? 'page' : undefined}
                >
                  {title}
                </a>
              ))}
          </div>
        </div>
      ))}
    </nav>
  );
}
