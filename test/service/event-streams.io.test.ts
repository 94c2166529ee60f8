import { once } from 'node:events';
import http from 'node:http';
import http2 from 'node:http2';
import type { Readable, Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { join } from '../../src/service/join.ts';
import { setUp } from '../client/fixture.ts';
import { urlOf } from './fixture.ts';

const EVENTS = 'text/event-stream';

async function open(protocol: string, url: string, method: string, accept: string): Promise<Readable> {
  if (protocol === 'http1')
    return (await once(http.request(url, { method, headers: { accept } }).end(), 'response'))[0];
  const session = http2.connect(url);
  onTestFinished(() => session.destroy());
  const stream = session.request({ ':method': method, accept }, { endStream: true });
  await once(stream, 'response');
  return stream;
}

test.each(['http1', 'h2'] as const)(
  'a draining %s service closes only the streams of EventSource',
  async (protocol) => {
    const { client: store } = await setUp(1);
    const responses: Writable[] = [];
    const handle = (_: unknown, response: Writable) => {
      if (responses.push(response)) response.write('first ');
    };
    const server = (protocol === 'h2' ? http2.createServer(handle) : http.createServer(handle)).listen(
      0,
      '127.0.0.1',
    );
    const service = await join(server, {
      store,
      protocol,
      service: 'live',
      signals: false,
      noticeMs: 0,
      eventStreamDrainMs: 10,
    });
    const live = await open(protocol, urlOf(service), 'GET', EVENTS);
    const finite = [
      await open(protocol, urlOf(service), 'POST', EVENTS),
      await open(protocol, urlOf(service), 'GET', `application/json, ${EVENTS}`),
    ];
    const closing = service.close();
    await text(live).catch(() => undefined);
    for (const response of responses) response.write('last');
    for (const response of responses) response.end();
    expect(await Promise.all(finite.map((each) => text(each)))).toEqual(['first last', 'first last']);
    await closing;
  },
);
