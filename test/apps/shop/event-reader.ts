import { expect } from 'vitest';
import { until } from '../../support/until.ts';
import { type TestShop } from './shop-fixture.ts';

export interface SeenEvent {
  readonly event: string;
  readonly id: string | undefined;
  // oxlint-disable-next-line typescript/no-explicit-any -- tests compare it with what they expect
  readonly data: any;
}

/** Reads the shop's server-sent events, as a browser would. */
export class EventReader {
  readonly events: SeenEvent[] = [];
  readonly #left = new AbortController();
  /** `Last-Event-ID` that the reader would send when reconnecting. */
  lastId: string | undefined;
  isClosed = false;

  static async open(
    shop: Pick<TestShop, 'server'>,
    token: string,
    { query = '', lastId }: { readonly query?: string; readonly lastId?: string | undefined } = {},
  ): Promise<EventReader> {
    const reader = new EventReader();
    const response = await fetch(`${shop.server.url}/v1/events${query}`, {
      headers: { authorization: `Bearer ${token}`, ...(lastId !== undefined && { 'last-event-id': lastId }) },
      signal: reader.#left.signal,
    });
    if (response.status !== 200 || response.body === null) throw new Error(await response.text());
    // Without the charset, Python's `requests` reads Latin-1.
    expect(response.headers.get('content-type')).toBe('text/event-stream; charset=utf-8');
    void reader.#read(response.body).catch(() => undefined);
    return reader;
  }

  /** Waits for an event of a kind about a key. */
  async next(event: string, key?: string): Promise<SeenEvent> {
    const found = () =>
      this.events.find((each) => each.event === event && (key === undefined || each.data.key === key));
    return until(`${event} ${key}`, found);
  }

  async end(): Promise<void> {
    await until('the end of the stream', () => this.isClosed || undefined);
  }

  leave(): void {
    this.#left.abort();
  }

  async #read(body: ReadableStream<Uint8Array>): Promise<void> {
    let text = '';
    const decoder = new TextDecoder();
    try {
      for await (const chunk of body) {
        text += decoder.decode(chunk, { stream: true });
        const blocks = text.split('\n\n');
        text = blocks.pop() ?? '';
        for (const block of blocks) this.#take(block);
      }
    } finally {
      this.isClosed = true;
    }
  }

  #take(block: string): void {
    const field = (name: string) => new RegExp(`^${name}: (.*)$`, 'm').exec(block)?.[1];
    this.lastId = field('id') ?? this.lastId;
    const data = field('data');
    if (data !== undefined)
      this.events.push({ event: field('event') ?? 'message', id: field('id'), data: JSON.parse(data) });
  }
}
