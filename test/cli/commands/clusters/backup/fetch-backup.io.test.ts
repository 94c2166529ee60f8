import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { NodeHttp } from '../../../../../src/client/access/node-http.ts';
import { fetchBackup } from '../../../../../src/client/cluster/request-backup.ts';
import { StoreError } from '../../../../../src/lib/base/errors.ts';
import { collectGarbage } from '../../../../support/garbage.ts';

const http = new NodeHttp({});

/** Responds to every request with these chunks, then either ends the response or breaks the connection. */
async function serve(pieces: readonly string[], { breaks = false } = {}): Promise<string> {
  const server = createServer((_, response) => {
    for (const piece of pieces) response.write(piece);
    if (breaks) setTimeout(() => response.destroy(), 20);
    else response.end();
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function read(answer: AsyncIterable<Uint8Array> | StoreError): Promise<string> {
  if (answer instanceof StoreError) throw answer;
  let text = '';
  for await (const bytes of answer) text += Buffer.from(bytes).toString();
  return text;
}

test('a backup arrives complete even if the garbage collector runs before it is read', async () => {
  const answer = await fetchBackup(http, await serve(['one ', 'two']), 1, AbortSignal.timeout(60_000));
  await collectGarbage();
  expect(await read(answer)).toBe('one two');
});

test('a connection that breaks during a backup is reported as UNREACHABLE', async () => {
  const answer = await fetchBackup(
    http,
    await serve(['one '], { breaks: true }),
    1,
    AbortSignal.timeout(60_000),
  );
  await expect(read(answer)).rejects.toMatchObject({ code: 'UNREACHABLE' });
});
