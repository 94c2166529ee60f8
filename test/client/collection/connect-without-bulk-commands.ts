import { SocketChannel } from '../../../src/client/calls/socket-channel.ts';
import { Client } from '../../../src/client/client.ts';
import { socketSettings } from '../../../src/client/options.ts';
import { COLLECTIONS } from '../../../src/core/machine/features/collection/collection-requests.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { TIMEOUT_MS } from '../../support/until.ts';

/** Connects a client whose bulk commands are all refused, so that it falls back to transactions. */
export function connectWithoutBulkCommands(endpoints: readonly string[]): Client {
  const channel = new SocketChannel(socketSettings({ endpoints, timeoutMs: TIMEOUT_MS }));
  const command = channel.command.bind(channel);
  channel.command = (machine, body, ...rest) =>
    machine === COLLECTIONS && ['insert-many', 'delete-span'].includes(Object(body()).kind)
      ? Promise.reject(new StoreError('BAD_REQUEST', 'refused by the test', { outcome: 'not-applied' }))
      : command(machine, body, ...rest);
  return new Client({}, channel);
}
