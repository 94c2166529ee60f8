import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, test } from 'vitest';
import { postCut } from '../../cluster/node-http.ts';

test('a partition that a node does not confirm fails with its address', async () => {
  await using server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  await expect(postCut(address, [], undefined)).rejects.toThrow(`${address} did not confirm the partition`);
});
