/** The client reconnects after this long without an event. The server sends an event at least every 5 s. */
const IDLE_TIMEOUT_MS = 15_000;
const RECONNECT_DELAY_MS = 3_000;

export interface SubscriptionOptions<Update> {
  /** Returns the query string of the event stream's URL, which tells the server what it needs to know about the page. */
  readonly query: () => string;
  readonly onUpdate: (update: Update) => void;
  readonly onConnection: (isConnected: boolean) => void;
  /** Called if the server responds, but no longer admits the viewer. */
  readonly onRefused?: () => void;
}

/**
 * Subscribes to the server's events while the page is visible. Browsers allow only six connections per server, so
 * hidden tabs must release theirs. Returns a function that reconnects with a fresh query string.
 */
export function subscribeToUpdates<Update>({
  query,
  onUpdate,
  onConnection,
  onRefused,
}: SubscriptionOptions<Update>): () => void {
  let source: EventSource | undefined;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const close = (): void => {
    clearTimeout(timer);
    source?.close();
    source = undefined;
  };
  const openIn = (waitMs: number): void => {
    clearTimeout(timer);
    timer = setTimeout(open, waitMs);
  };
  const open = (): void => {
    close();
    if (document.hidden) return;
    const opened = new EventSource(`events${query()}`);
    source = opened;
    openIn(IDLE_TIMEOUT_MS);
    opened.addEventListener('message', ({ data }: MessageEvent<string>) => {
      openIn(IDLE_TIMEOUT_MS);
      onConnection(true);
      onUpdate(JSON.parse(data) as Update);
    });
    opened.addEventListener('error', () => {
      onConnection(false);
      opened.close();
      openIn(RECONNECT_DELAY_MS);
      if (onRefused !== undefined)
        void isRefused(opened.url).then((refused) => refused && source === opened && onRefused());
    });
  };
  document.addEventListener('visibilitychange', () => (document.hidden ? close() : open()));
  open();
  return open;
}

/** Asks again, because an `EventSource` does not say why it has failed. */
async function isRefused(url: string): Promise<boolean> {
  const response = await fetch(url, { method: 'HEAD' }).catch(() => undefined);
  return response?.status === 401 || response?.status === 403;
}
