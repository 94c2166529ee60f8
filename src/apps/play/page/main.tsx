/** The page of `kvorum play`. It displays the run that the server streams, and sends commands to the server. */

import { render } from 'preact';
import { subscribeToUpdates } from '../../shared/page/subscribe-to-updates.ts';
import type { CommandResult } from '../../shared/post-command.ts';
import type { PlayUpdate, PlayCommand } from '../play-protocol.ts';
import { App } from './app.tsx';
import { PlayState } from './play-state.ts';
import { PAGE_ID, sendPlayCommand } from './send-play-command.ts';

/** Time in ms after which a pending command shows a "please wait" notice. */
const SLOW_MS = 700;

const state = new PlayState();
/** The page's version and the server process's id. Both are undefined until the server has sent them. */
let version: string | undefined;
let start: string | undefined;
let isConnected = true;
let isDue = false;

const textOf = (): string => state.text ?? '';

/** Session storage key for this tab's run, so that the run survives if the browser unloads a long-hidden tab. */
const STORAGE_KEY = 'kvorum-run';

/** Renders the latest state on the next animation frame. */
function draw(): void {
  if (isDue) return;
  isDue = true;
  requestAnimationFrame(() => {
    isDue = false;
    render(
      <App
        snapshot={state.snapshot}
        time={state.time}
        isConnected={isConnected}
        send={send}
        textOf={textOf}
      />,
      document.body,
    );
  });
}

/** Sends a command and displays its result message, if any. */
async function send(order: PlayCommand): Promise<CommandResult> {
  const timer = setTimeout(() => {
    state.setNotice('One moment: computing the run.');
    draw();
  }, SLOW_MS);
  const result = await sendPlayCommand(order);
  clearTimeout(timer);
  state.setNotice(result.text);
  draw();
  return result;
}

/** Reopens the run from the page's own copy if the server has terminated the run's thread. */
function resumeRun(update: PlayUpdate): void {
  if (update.page !== undefined && version !== undefined && update.page !== version) location.reload();
  const text = version === undefined ? loadRunFromSession(update.start ?? '') : state.text;
  version = update.page ?? version;
  start = update.start ?? start;
  if (update.isNew !== true || text === undefined) return;
  void send({ kind: 'open', text }).then(({ isDone, text: message }) => {
    if (isDone && message === '') state.setNotice('The run is as you left it. Press Play to continue.');
    draw();
  });
}

subscribeToUpdates<PlayUpdate>({
  query: () => `?page=${PAGE_ID}`,
  onUpdate: (update) => {
    if (update.page !== undefined) resumeRun(update);
    state.applyUpdate(update, performance.now());
    draw();
  },
  onConnection: (connected) => {
    if (connected === isConnected) return;
    isConnected = connected;
    draw();
  },
});
document.addEventListener('visibilitychange', () => {
  const { text } = state;
  if (document.hidden && start !== undefined && text !== undefined) saveRunToSession(start, text);
});
draw();

/** Saves a run for the lifetime of this server process only, since a restarted server may have a different configuration. */
function saveRunToSession(start: string, text: string): void {
  try {
    sessionStorage.setItem(STORAGE_KEY, JSON.stringify({ start, text }));
  } catch {
    // Session storage may be disabled or over its quota.
  }
}

function loadRunFromSession(start: string): string | undefined {
  try {
    const stored = JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? '{}') as Readonly<
      Record<string, string>
    >;
    return stored['start'] === start ? stored['text'] : undefined;
  } catch {
    return undefined;
  }
}
