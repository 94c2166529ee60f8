/** `kvorum play`: a page on which the user injects faults into a simulated cluster and sees why it survives them. */

import { randomUUID } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { Type } from 'typebox';
import { Compile } from 'typebox/compile';
import { stopOnSignals } from '../../lib/process/stop-signals.ts';
import { PLAY_ACTIONS } from '../../testing/simulation/play/play-actions.ts';
import { RUN_MS_MAX } from '../../testing/simulation/play/saved-run.ts';
import { FAULT_KINDS } from '../../testing/simulation/swarm.ts';
import { EventStream } from '../shared/event-stream.ts';
import { openServer } from '../shared/open-server.ts';
import { isLocalRequest, refuseCrossOrigin } from '../shared/origin-checks.ts';
import { type PageFile, readPageFiles, versionOf } from '../shared/page-files.ts';
import { PAGE_HEADERS, sendFailure, sendFile, sendText } from '../shared/page-responses.ts';
import { Problem } from '../shared/problem.ts';
import { readBody } from '../shared/read-body.ts';
import { Refusal } from '../shared/refusal.ts';
import type { RunningServer } from '../shared/running-server.ts';
import { SERVER_LIMITS } from '../shared/server-limits.ts';
import { OpenRuns } from './open-runs.ts';
import type { PageRunOptions } from './page-run.ts';
import { PLAY_LIMITS, type PlayLimits } from './play-limits.ts';
import type { PlayCommand, PlayGuide, PlayUpdate } from './play-protocol.ts';

export interface PlayServerOptions extends Omit<PageRunOptions, 'limits'> {
  /** Port to listen on; 0 picks a free port. */
  readonly port: number;
  readonly limits?: Partial<PlayLimits>;
  /** Whether a signal shuts down the server and then exits the process. */
  readonly signals: boolean;
  readonly onBug: (error: unknown) => void;
}

/** Format of a page's id, which the page sends to reattach to its run. */
const PAGE_NAME = /^[\w-]{1,64}$/;

/** The syntax of all actions, for display on the page. */
const PLAY_GUIDE: PlayGuide = {
  deeds: Object.entries(PLAY_ACTIONS).map(([name, { words, does }]) => ({ name, words, does })),
  faults: FAULT_KINDS,
};

const SPEED_MIN = 0.01;
const SPEED_MAX = 100;
const ACTION_LENGTH_MAX = 1_000;

const timeMs = Type.Number({ minimum: 0, maximum: RUN_MS_MAX });

const COMMAND_SCHEMA = Compile(
  Type.Union([
    Type.Object({ kind: Type.Literal('do'), text: Type.String({ maxLength: ACTION_LENGTH_MAX }) }),
    Type.Object({ kind: Type.Literal('play'), forMs: Type.Optional(timeMs) }),
    Type.Object({ kind: Type.Literal('stop') }),
    Type.Object({
      kind: Type.Literal('speed'),
      speed: Type.Number({ minimum: SPEED_MIN, maximum: SPEED_MAX }),
    }),
    Type.Object({ kind: Type.Literal('step') }),
    Type.Object({ kind: Type.Literal('go'), toMs: timeMs }),
    Type.Object({ kind: Type.Literal('judge') }),
    Type.Object({ kind: Type.Literal('open'), text: Type.String(), plays: Type.Optional(Type.Boolean()) }),
  ]),
);

/**
 * Serves the page on the loopback interface only.
 *
 * @throws StoreError PORT_IN_USE, CONFIG_INVALID
 */
export async function servePlay(options: PlayServerOptions): Promise<RunningServer> {
  const { port, signals } = options;
  const site = new PlaySite(options);
  const server = await openServer((request, response) => site.handle(request, response), {
    host: '127.0.0.1',
    port,
    limits: SERVER_LIMITS,
  });
  const closed = new Promise<void>((resolve) => server.once('close', () => resolve()));
  const close = async (): Promise<void> => {
    forget();
    server.close();
    await site.close();
    server.closeAllConnections();
    await closed;
  };
  const forget = signals ? stopOnSignals(close) : () => undefined;
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`, closed, close };
}

class PlaySite {
  readonly #files: ReadonlyMap<string, PageFile> = readPageFiles('play');
  readonly #start = randomUUID();
  readonly #limits: PlayLimits;
  readonly #runs: OpenRuns;
  readonly #onBug: (error: unknown) => void;

  constructor({ limits, onBug, ...options }: PlayServerOptions) {
    this.#limits = { ...PLAY_LIMITS, ...limits };
    this.#runs = new OpenRuns({ ...options, limits: this.#limits });
    this.#onBug = onBug;
  }

  close(): Promise<void> {
    return this.#runs.close();
  }

  async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    try {
      await this.#route(request, response);
    } catch (error) {
      const bug = 'The server failed; see its terminal for the reason.';
      sendFailure(response, error, { bug, onBug: this.#onBug });
    }
  }

  async #route(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (!isLocalRequest(request))
      throw new Refusal(403, 'This page is only for browsers on the same host, at 127.0.0.1.');
    const [pathname = '/', query] = (request.url ?? '/').split(/\?(.*)/s);
    const page = new URLSearchParams(query).get('page') ?? '';
    if (pathname === '/events' || pathname === '/order') {
      if (!PAGE_NAME.test(page)) throw new Refusal(400, 'A page needs a name of letters, digits and dashes.');
      return pathname === '/events'
        ? this.#streamUpdates(page, response)
        : this.#handleCommand(page, request, response);
    }
    const file = this.#files.get(pathname === '/' ? 'index.html' : pathname.slice(1));
    if (file === undefined) return sendText(response, 404, 'There is no such page.');
    return sendFile(file, request, response);
  }

  async #handleCommand(page: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (request.method !== 'POST') {
      response.setHeader('allow', 'POST');
      return sendText(response, 405, 'This path accepts only POST.');
    }
    const order = await readPlayCommand(request, this.#limits.orderBytesMax);
    const run = this.#runs.get(page);
    const result = (await run?.execute(order)) ?? {
      isDone: false,
      text: 'This page has no cluster. Reload it.',
    };
    response
      .writeHead(200, { ...PAGE_HEADERS, 'content-type': 'application/json' })
      .end(JSON.stringify(result));
    return undefined;
  }

  /** Streams views for as long as the page stays connected. Virtual time advances only during that period. */
  async #streamUpdates(page: string, response: ServerResponse): Promise<void> {
    response.setHeader('x-content-type-options', 'nosniff');
    const stream = new EventStream(response);
    const send = (update: PlayUpdate): Promise<void> => stream.send([{ data: update }]);
    try {
      const { run, isNew, isCurrent, leave } = this.#runs.attach(page);
      response.once('close', leave);
      const first = await run.poll({ isWhole: true });
      await send({ page: versionOf(this.#files), start: this.#start, isNew, guide: PLAY_GUIDE, ...first });
      const { everyMs, heartbeatMs } = this.#limits;
      for (let silentMs = 0; isCurrent() && !stream.isClosed; silentMs += everyMs) {
        await sleep(everyMs);
        const update = await run.poll({ isWhole: false });
        if (update === undefined && silentMs < heartbeatMs) continue;
        await send(update ?? {});
        silentMs = 0;
      }
    } catch (error) {
      // Sends the reason as an event, since browsers do not tell a page why an event stream was rejected.
      if (!(error instanceof Refusal)) throw error;
      await send({ notice: error.message });
    }
    stream.end();
  }
}

/**
 * Reads and validates a command from the page.
 *
 * @throws Refusal if the command is invalid, or if the request may be cross-origin
 */
async function readPlayCommand(request: IncomingMessage, bytesMax: number): Promise<PlayCommand> {
  refuseCrossOrigin(request);
  const body = await readBody(request, bytesMax).catch((error: unknown) => {
    if (error instanceof Problem) throw new Refusal(400, error.message);
    throw error;
  });
  if (COMMAND_SCHEMA.Check(body)) return body;
  throw new Refusal(
    400,
    `This page does not support that request. An action has at most ${ACTION_LENGTH_MAX} characters.`,
  );
}
