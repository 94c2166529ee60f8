import { onTestFinished } from 'vitest';
import { startThread } from '../../../cli/commands/learning/play/play.ts';
import type { PlayUpdate, PlayCommand } from '../../../src/apps/play/play-protocol.ts';
import { type PlayServerOptions, servePlay } from '../../../src/apps/play/serve-play.ts';
import type { CommandResult } from '../../../src/apps/shared/post-command.ts';
import type { RunningServer } from '../../../src/apps/shared/running-server.ts';
import { until } from '../../support/until.ts';

/** Starts a play server for three-node simulation runs, and closes it when the test ends. */
export async function serve({
  test,
  ...options
}: Partial<PlayServerOptions> & { readonly test?: string } = {}): Promise<RunningServer> {
  const server = await servePlay({
    setup: { seed: 1, nodes: 3 },
    startThread: (setup) => startThread({ setup, test }),
    port: 0,
    signals: false,
    onBug: (error) => {
      throw error;
    },
    ...options,
  });
  onTestFinished(() => server.close());
  return server;
}

/** Simulates a browser page. Stores the latest value of each field that the server sends. */
export class TestPage {
  readonly #url: string;
  readonly #name: string;
  readonly #leaving = new AbortController();
  shown: PlayUpdate = {};
  /** The number of non-empty events received. */
  events = 0;

  constructor({ url }: RunningServer, name: string) {
    this.#url = url;
    this.#name = name;
    onTestFinished(() => this.leave());
    void this.#read().catch(() => undefined);
  }

  leave(): void {
    this.#leaving.abort();
  }

  until(what: string, holds: (shown: PlayUpdate) => boolean | undefined): Promise<PlayUpdate> {
    return until(what, () => (holds(this.shown) === true ? this.shown : undefined));
  }

  async order(order: PlayCommand, headers: Readonly<Record<string, string>> = {}): Promise<CommandResult> {
    const response = await fetch(new URL(`order?page=${this.#name}`, this.#url), {
      method: 'POST',
      headers: {
        'content-type': 'application/json',
        'x-kvorum-act': '1',
        origin: this.#url.slice(0, -1),
        ...headers,
      },
      body: JSON.stringify(order),
    });
    return response.ok
      ? ((await response.json()) as CommandResult)
      : { isDone: false, text: `${response.status} ${await response.text()}` };
  }

  async #read(): Promise<void> {
    const { signal } = this.#leaving;
    const { body } = await fetch(new URL(`events?page=${this.#name}`, this.#url), { signal });
    let rest = '';
    for await (const chunk of (body ?? []) as AsyncIterable<Uint8Array>) {
      const events = (rest + new TextDecoder().decode(chunk)).split('\n\n');
      rest = events.pop() ?? '';
      for (const event of events) {
        const update = JSON.parse(event.replace(/^data: /, '')) as PlayUpdate;
        if (Object.keys(update).length > 0) this.events++;
        this.shown = { ...this.shown, ...update };
      }
    }
  }
}
