import { randomUUID } from 'node:crypto';
import { expect } from 'vitest';
import { z } from 'zod';
import { Definitions } from '../../../src/apps/api/definitions.ts';
import { type ApiServerOptions, serveApi } from '../../../src/apps/api/serve-api.ts';
import type { OpenApi } from '../../../src/apps/shared/openapi.ts';
import type { RunningServer } from '../../../src/apps/shared/running-server.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import { defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import { fromTypedJson, toTypedJson } from '../../../src/lib/codec/typed-json.ts';
import { ApiDocument } from '../shop/api-document.ts';
import { type Reply, TIMEOUT_MS } from '../shop/shop-fixture.ts';

type Name = 'items' | 'numbered' | 'mixed' | 'double' | 'rare' | 'nightly' | 'approval';

// oxlint-disable-next-line typescript/no-explicit-any -- tests also pass what the schemas reject
export const APP: Readonly<Record<Name, any>> = {
  items: defineCollection('items', {
    schema: z.object({
      id: z.string().default(() => randomUUID()),
      name: z.string().optional(),
      stock: z.number().min(0).default(0),
      at: z.date().optional(),
      size: z.object({ x: z.number().optional(), y: z.number().optional() }).optional(),
      extra: z.unknown().optional(),
    }),
    key: 'id',
    indexes: { byName: { on: ['name'], unique: true }, byStock: { on: ['stock'] } },
  }),
  numbered: defineCollection('numbered', {
    schema: z.object({
      id: z.int(),
      cents: z.number().transform(Math.round).optional(),
      quota: z.object({ credits: z.number().default(100) }).optional(),
      plan: z.object({ name: z.string(), seats: z.number().default(5) }).optional(),
    }),
    key: 'id',
  }),
  mixed: defineCollection('mixed', { schema: z.object({ id: z.union([z.int(), z.string()]) }), key: 'id' }),
  double: defineJob('double', {
    fields: z.object({ n: z.number() }),
    result: z.object({ n: z.bigint() }),
    history: 'full',
  }),
  rare: defineJob('rare', { rate: { max: 1, perMs: 3_600_000 } }),
  nightly: defineJob('nightly', { cron: '0 3 * * *' }),
  approval: defineWorkflow('approval', {
    input: z.object({ n: z.number() }),
    signals: { decided: z.object({ by: z.string() }) },
  }),
};

export const ITEMS = '/v1/collections/items/documents';

export interface TestApi extends AsyncDisposable {
  readonly server: RunningServer;
  /** The server's own client. */
  readonly client: Client;
  /** Sends a request such as `GET /v1/keys`. A text is sent as it is, and any other body as typed JSON. */
  readonly request: (
    what: string,
    body?: unknown,
    headers?: Readonly<Record<string, string>>,
  ) => Promise<Reply>;
}

/** Starts a server. Every response is validated against its own OpenAPI document, and it must report no bug. */
export async function startApi(
  address: string,
  options: Partial<ApiServerOptions> & { token?: string } = {},
): Promise<TestApi> {
  const client = connect(address, { timeoutMs: TIMEOUT_MS, token: options.token });
  const bugs: unknown[] = [];
  const server = await serveApi({
    client,
    connect: (access) =>
      connect(address, { ...access, timeoutMs: TIMEOUT_MS, onConnection: () => undefined }),
    definitions: new Definitions(APP),
    service: 'kvorum-api',
    version: '1',
    signals: false,
    noticeMs: 1,
    onBug: (error) => bugs.push(error),
    ...options,
    limits: { storeMs: TIMEOUT_MS, ...options.limits },
  });
  const document = new ApiDocument((await (await fetch(`${server.url}/openapi.json`)).json()) as OpenApi);
  return {
    server,
    client,
    async request(what, body, given = {}) {
      const [method = '', path = ''] = what.split(' ');
      const response = await fetch(server.url + path, {
        method,
        headers: { 'content-type': 'application/json', ...given },
        ...(body !== undefined && { body: typeof body === 'string' ? body : toTypedJson(body) }),
      });
      const reply = { status: response.status, headers: response.headers, text: await response.text() };
      expect(bugs.splice(0)).toEqual([]);
      document.check(method, path, { ...reply, body: reply.text && JSON.parse(reply.text) });
      return { ...reply, body: fromTypedJson(reply.text) };
    },
    async [Symbol.asyncDispose]() {
      await server.close();
      await client.close();
    },
  };
}
