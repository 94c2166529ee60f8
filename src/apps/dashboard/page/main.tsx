/** Entry point of the dashboard page. It renders what the server sends. */

import { render } from 'preact';
import { SECOND_MS } from '../../../lib/base/time-units.ts';
import { subscribeToUpdates } from '../../shared/page/subscribe-to-updates.ts';
import type { DashboardUpdate } from '../dashboard-update.ts';
import { App } from './app.tsx';
import { keepFocus } from './keep-focus.ts';
import { LiveState } from './live-state.ts';
import { followLocation, serverQueryOf, readLocation } from './page-location.ts';

const state = new LiveState();
let pageLocation = readLocation();
/** Version of this page; undefined until the server has sent it. */
let version: string | undefined;
let isConnected = false;
let isDue = false;

/** Renders the latest state in the next animation frame. */
function draw(): void {
  if (isDue) return;
  isDue = true;
  requestAnimationFrame(() => {
    isDue = false;
    render(
      <App pageState={state.snapshot} location={pageLocation} isConnected={isConnected} />,
      document.body,
    );
  });
}

const resubscribe = subscribeToUpdates<DashboardUpdate>({
  query: () => serverQueryOf(pageLocation),
  onUpdate: (update) => {
    // Reload after a server upgrade, because the old page may not understand the new events.
    if (update.page !== undefined && version !== undefined && update.page !== version) location.reload();
    version = update.page ?? version;
    state.apply(update);
    draw();
  },
  onConnection: (connected) => {
    isConnected = connected;
    draw();
  },
  onRefused: () => {
    isConnected = true;
    state.refuse();
    draw();
  },
});
followLocation((next) => {
  const isOther = serverQueryOf(next) !== serverQueryOf(pageLocation);
  // Discard the data only when the view changes. Otherwise the rows and the focus stay until new rows arrive.
  if (next.get('view') !== pageLocation.get('view')) state.leaveView();
  pageLocation = next;
  if (isOther) resubscribe();
  draw();
});
keepFocus();
setInterval(() => {
  state.count(performance.now());
  if (!document.hidden) draw();
}, SECOND_MS);
draw();
