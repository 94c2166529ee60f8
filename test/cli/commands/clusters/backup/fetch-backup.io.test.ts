import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../../../src/client/client.ts';
import { fetchBackup } from '../../../../../src/client/cluster/request-backup.ts';
import { StoreError } from '../../../../../src/lib/base/errors.ts';
import { collectGarbage } from '../../../../support/garbage.ts';

/** Responds to every request with these chunks, then either ends the response or breaks the connection. */
async function serve(chunks: readonly string[], { breaks = false } = {}): Promise<string> {
  const server = createServer((_, response) => {
    for (const chunk of chunks) response.write(chunk);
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

async function read(response: AsyncIterable<Uint8Array> | StoreError): Promise<string> {
  if (response instanceof StoreError) throw response;
  let text = '';
  for await (const bytes of response) text += Buffer.from(bytes).toString();
  return text;
}

test('a backup arrives complete even if the garbage collector runs before it is read', async () => {
  const address = await serve(['one ', 'two']);
  await using client = connect(address);
  const response = await fetchBackup(client, address, 1, AbortSignal.timeout(60_000));
  await collectGarbage();
  expect(await read(response)).toBe('one two');
});

test('a connection that breaks during a backup is reported as UNREACHABLE', async () => {
  const address = await serve(['one '], { breaks: true });
  await using client = connect(address);
  const response = await fetchBackup(client, address, 1, AbortSignal.timeout(60_000));
  await expect(read(response)).rejects.toMatchObject({ code: 'UNREACHABLE' });
});
