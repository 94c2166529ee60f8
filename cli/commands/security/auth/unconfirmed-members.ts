import { json } from 'node:stream/consumers';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import type { NodeId } from '../../../../src/lib/base/flavor.ts';
import { eitherSignal } from '../../../../src/lib/process/either-signal.ts';
import { sleep } from '../../../../src/lib/process/retry.ts';
import type { Whoami } from '../../../../src/node/auth/whoami-route.ts';
import type { CliContext } from '../../../connection/data-command.ts';

/** Time in ms that the members have to confirm. */
const CONFIRMATION_MS = 5_000;
const POLL_MS = 50;

/** Returns the members that do not confirm that they enforce authentication. Needs no permission. */
export async function findUnconfirmedMembers({ client, call }: CliContext): Promise<readonly NodeId[]> {
  const signal = eitherSignal([call.signal, AbortSignal.timeout(Math.min(call.timeoutMs, CONFIRMATION_MS))]);
  const confirms = async (member: NodeId, address: string): Promise<boolean> => {
    for (; !signal.aborted; await sleep(POLL_MS)) {
      const response = await client.requestNode(address, { method: 'GET', path: '/whoami', member, signal });
      const { mode } = (await json(response)) as Partial<Whoami>;
      // The change itself may have ended this command's access.
      if (mode === 'on' || response.statusCode === 401) return true;
    }
    return false;
  };
  const missed = Array.from(client.channel.table?.members ?? [], async ([id, address]) =>
    (await confirms(id, address).catch(isEnforcement)) ? [] : [id],
  );
  return (await Promise.all(missed)).flat();
}

/** The client checks a learned address by a handshake, which the member may refuse too. */
function isEnforcement(error: unknown): boolean {
  return error instanceof StoreError && (error.code === 'DENIED' || error.reason === 'provisional-denial');
}
