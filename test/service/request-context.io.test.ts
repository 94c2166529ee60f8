import { once } from 'node:events';
import { request as sendRequest } from 'node:http';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { setUp } from '../client/fixture.ts';
import { StoppedClock } from '../support/stopped-clock.ts';
import { startService, urlOf } from './fixture.ts';

test('the deadline starts after the request body, and no longer applies once the response headers are sent', async () => {
  const { client: store } = await setUp(1);
  using clock = StoppedClock.ofServers();
  const deadlineMs = 60_000;
  const headers = { 'x-request-deadline-ms': String(deadlineMs) };
  const inner = await startService({ store, service: 'inner', noticeMs: 0 }, (_, response) =>
    response.end('here'),
  );
  const respond = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    if (request.method === 'GET') response.writeHead(200).flushHeaders();
    clock.advance(2 * deadlineMs);
    if (request.method === 'POST') {
      upload.end('b');
      await text(request);
    }
    const called = outer.call('inner').fetch('/');
    response.end(await called.then((each) => each.text()).catch((error: Error) => error.message));
  };
  const outer = await startService({ store, service: 'outer', noticeMs: 0 }, (request, response) => {
    void respond(request, response);
  });
  const stream = await fetch(urlOf(outer), { headers });
  expect(await stream.text()).toBe('here');
  const upload = sendRequest(urlOf(outer), { method: 'POST', headers });
  upload.write('a');
  const [uploadResponse] = (await once(upload, 'response')) as [IncomingMessage];
  expect(await text(uploadResponse)).toBe('here');
  // On the real clock, the services would wait for their last requests, which lie in the future.
  await Promise.all([inner.close(), outer.close()]);
});
