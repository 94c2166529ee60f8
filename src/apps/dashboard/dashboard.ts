import type { IncomingMessage } from 'node:http';
import { EventStream } from '../shared/event-stream.ts';
import type { HttpResponse } from '../shared/http-exchange.ts';
import { type PageFile, readPageFiles, versionOf } from '../shared/page-files.ts';
import { PAGE_HEADERS, sendFailure, sendFile, sendText } from '../shared/page-responses.ts';
import { performAction } from './actions/perform-action.ts';
import { readAction, readSqlRequest } from './actions/read-action.ts';
import { DASHBOARD_LIMITS, type DashboardLimits } from './dashboard-limits.ts';
import type { GatewayGuide } from './sources/gateway-guide.ts';
import type { SqlPage } from './sql/sql-page.ts';
import { PageFeed } from './view/page-feed.ts';
import { type ViewerAccess, Viewers, type ViewersOptions } from './viewers.ts';

export interface DashboardOptions extends ViewersOptions {
  readonly limits?: Partial<DashboardLimits>;
  readonly onBug?: (error: unknown) => void;
}

const EVENTS_PATH = '/events';
const ACTION_PATH = '/act';
const SQL_PATH = '/sql';

/** Serves the page, streams cluster changes to it, and performs the actions that viewers request. */
export class Dashboard {
  readonly #files: ReadonlyMap<string, PageFile>;
  readonly #page: string;
  readonly #viewers: Viewers;
  readonly #limits: DashboardLimits;
  readonly #guide: GatewayGuide;
  readonly #onBug: (error: unknown) => void;
  readonly #sql: SqlPage | undefined;
  readonly #feeds = new Set<PageFeed>();

  /**
   * @param sql - absent in a gateway, whose requests must not compete with statements
   * @throws StoreError CONFIG_INVALID
   */
  constructor(options: DashboardOptions, sql?: SqlPage) {
    const { guide, limits, onBug = () => undefined } = options;
    this.#sql = sql;
    this.#files = readPageFiles('dashboard');
    this.#page = versionOf(this.#files);
    this.#limits = { ...DASHBOARD_LIMITS, ...limits };
    this.#viewers = new Viewers(options, this.#limits);
    this.#guide = guide;
    this.#onBug = onBug;
  }

  /** Whether the dashboard serves a path. As in `handle`, the path is relative to the dashboard's base path. */
  has(path: string): boolean {
    return (
      ['', '/', EVENTS_PATH, ACTION_PATH].includes(path) ||
      (path.startsWith('/') && this.#files.has(path.slice(1)))
    );
  }

  /**
   * Handles a request. Never rejects.
   *
   * @param path - relative to the dashboard's base path, such as `/page.js`; empty for the base path without a trailing
   *   slash
   */
  async handle(path: string, request: IncomingMessage, response: HttpResponse): Promise<void> {
    try {
      await this.#respond(path, request, response);
    } catch (error) {
      const bug = 'Internal dashboard error; see its log.';
      sendFailure(response, error, { bug, onBug: this.#onBug });
    }
  }

  async close(): Promise<void> {
    for (const feed of this.#feeds) feed.close();
    this.#sql?.close();
    await this.#viewers.close();
  }

  async #respond(path: string, request: IncomingMessage, response: HttpResponse): Promise<void> {
    const { method } = request;
    if (path === ACTION_PATH && method === 'POST') return this.#handleAction(request, response);
    if (path === SQL_PATH && method === 'POST' && this.#sql !== undefined)
      return this.#handleSql(this.#sql, request, response);
    if (method !== 'GET' && method !== 'HEAD') {
      response.setHeader('allow', 'GET, HEAD');
      return sendText(response, 405, `The dashboard accepts changes only at ${ACTION_PATH}.`);
    }
    if (path === ACTION_PATH) {
      response.setHeader('allow', 'POST');
      return sendText(response, 405, 'This endpoint accepts only POST.');
    }
    if (path === '') {
      const [own = '', query] = (request.url ?? '').split(/\?(.*)/s);
      // The location is relative, because a reverse proxy may serve the dashboard under another path.
      const location = `${own.slice(own.lastIndexOf('/') + 1)}/${query === undefined ? '' : `?${query}`}`;
      response.writeHead(308, { ...PAGE_HEADERS, location }).end();
      return undefined;
    }
    if (!this.has(path)) return sendText(response, 404, 'The dashboard has no such page.');
    const file = this.#files.get(path === '/' ? 'index.html' : path.slice(1));
    const access = await this.#viewers.admit(request);
    if (file !== undefined) return sendFile(file, request, response);
    if (method === 'HEAD') return void response.writeHead(200, PAGE_HEADERS).end();
    return this.#stream(access, request, response);
  }

  /** Performs an action with the viewer's permissions. */
  async #handleAction(request: IncomingMessage, response: HttpResponse): Promise<void> {
    const access = await this.#viewers.admit(request);
    const action = await readAction(request);
    const { view, leave } = this.#viewers.enter(access);
    try {
      const user = 'user' in access ? access.user : 'dashboard';
      const result = await performAction(action, { client: view.client, user });
      response
        .writeHead(200, { ...PAGE_HEADERS, 'content-type': 'application/json' })
        .end(JSON.stringify(result));
    } finally {
      leave();
    }
  }

  /** Runs a statement on documents that the viewer's client reads. */
  async #handleSql(sql: SqlPage, request: IncomingMessage, response: HttpResponse): Promise<void> {
    const access = await this.#viewers.admit(request);
    const { statement } = await readSqlRequest(request);
    const { view, leave } = this.#viewers.enter(access);
    await sql.respond(view, statement, response).finally(leave);
  }

  async #stream(access: ViewerAccess, request: IncomingMessage, response: HttpResponse): Promise<void> {
    const { view, leave } = this.#viewers.enter(access);
    const feed = new PageFeed(view, {
      page: this.#page,
      hasSql: this.#sql !== undefined,
      query: queryOf(request),
      guide: this.#guide,
      limits: this.#limits,
    });
    this.#feeds.add(feed);
    response.once('close', () => feed.close());
    try {
      response.setHeader('x-content-type-options', 'nosniff');
      const stream = new EventStream(response);
      for (
        let update = await feed.next();
        update !== undefined && !stream.isClosed;
        update = await feed.next()
      ) {
        // Authentication may have been disabled or enabled since.
        if ((await this.#viewers.checkOrigin(request)) && 'anonymous' in access) break;
        await stream.send([{ data: update }]);
      }
      stream.end();
    } finally {
      feed.close();
      this.#feeds.delete(feed);
      leave();
    }
  }
}

function queryOf({ url = '' }: IncomingMessage): URLSearchParams {
  return new URLSearchParams(url.split(/\?(.*)/s)[1]);
}
