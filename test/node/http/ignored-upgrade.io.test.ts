import { Agent, type IncomingMessage, request } from 'node:http';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { InProcessCluster } from '../in-process-cluster.ts';

/** Headers that Java's HTTP client and `curl --http2` send with the first request to a server. */
const OFFERS_HTTP_2 = {
  connection: 'Upgrade, HTTP2-Settings',
  upgrade: 'h2c',
  'http2-settings': 'AAMAAABkAAQAAP__',
};

let cluster: InProcessCluster;

beforeAll(async () => {
  cluster = await InProcessCluster.start(1);
  await cluster.leader();
});

afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
});

interface AskOptions {
  readonly headers?: Readonly<Record<string, string>>;
  readonly agent?: Agent;
  readonly method?: string;
}

/** Sends a request with a header that offers another protocol, and returns `STATUS BODY`. */
async function ask(path: string, options: AskOptions = {}, body = ''): Promise<string> {
  const [host, port] = cluster.address(1).split(':');
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const headers = { ...OFFERS_HTTP_2, ...options.headers };
    request({ host, port, path, ...options, headers }, resolve)
      .on('upgrade', () => reject(new Error('the node changed the protocol')))
      .on('error', reject)
      .end(body);
  });
  let text = '';
  for await (const chunk of response) text += String(chunk);
  return `${response.statusCode} ${text.trim()}`;
}

test('a request that offers an upgrade to another protocol gets the normal response', async () => {
  expect(await ask('/ready')).toBe('200 {"ready":true}');
  expect(await ask('/ready', { headers: { upgrade: 'TLS/1.0, websocket' } })).toBe('200 {"ready":true}');
  expect(await ask('/status')).toMatch(/^200 .*"role":"leader"/);
  expect(await ask('/client')).toMatch(/^426 .*WebSocket/);
  expect(await ask('/nothing')).toMatch(/^404 .*there is nothing at this path/);
});

test('a request that offers an upgrade to another protocol keeps its body and its connection', async () => {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const headers = { connection: 'Upgrade, HTTP2-Settings, keep-alive' };
  const cut = JSON.stringify({ cutTo: Array.from({ length: 8 }, (_, at) => at + 2) });
  for (const body of [cut, '{}']) {
    const response = await ask('/faults', { agent, headers, method: 'POST' }, body);
    expect(response).toBe(`200 {"cutTo":${body === cut ? '[2,3,4,5,6,7,8,9]' : '[]'},"cutFrom":[]}`);
  }
  expect(Object.values(agent.freeSockets).flat()).toHaveLength(1);
  agent.destroy();
});
