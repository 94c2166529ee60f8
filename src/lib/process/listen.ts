import type { Server } from 'node:net';
import { StoreError } from '../base/errors.ts';
import { formatHostPort } from '../text/format-host-port.ts';
import { sleep } from './retry.ts';

export interface ListenOptions {
  readonly host: string;
  /** Port to listen on; 0 picks a free port. */
  readonly port: number;
  /**
   * If set, `listen` waits until this host has the address, for example while the network recovers from a power
   * failure. The callback receives a message for the user when the wait starts, and then every 30 s. If unset, `listen`
   * fails immediately.
   */
  readonly onWait?: ((message: string) => void) | undefined;
  /** Cancels the wait for the address. */
  readonly signal?: AbortSignal | undefined;
}

const RETRY_MS = 500;
const ATTEMPTS_PER_MESSAGE = 60;

/**
 * Listen backlog: maximum connections that wait for a busy process to accept them. If the backlog is full, a client
 * retries after 1 s, and then after 2 s. The operating system may cap the backlog at a lower number.
 */
const BACKLOG = 4_096;

/** Error codes for an address that no interface has yet, or a name that DNS cannot resolve yet. */
const ADDRESS_UNAVAILABLE_CODES: readonly (string | undefined)[] = [
  'EADDRNOTAVAIL',
  'ENOTFOUND',
  'EAI_AGAIN',
];

/**
 * Makes a server listen. Server errors after that, such as too many open files, are ignored: each loses only one connection.
 *
 * @throws StoreError PORT_IN_USE, CONFIG_INVALID, ABORTED
 */
export async function listen(server: Server, options: ListenOptions): Promise<void> {
  const { host, port, onWait, signal } = options;
  const address = formatHostPort(host, port);
  for (let attempt = 0; ; attempt++) {
    const error = await tryToListen(server, host, port);
    if (error === undefined) return void server.on('error', () => undefined);
    if (error.code === 'EADDRINUSE')
      throw new StoreError('PORT_IN_USE', `${address} is in use`, { cause: error });
    if (onWait === undefined || !ADDRESS_UNAVAILABLE_CODES.includes(error.code)) {
      throw new StoreError('CONFIG_INVALID', `cannot listen at ${address}: ${error.message}`, {
        cause: error,
      });
    }
    if (attempt % ATTEMPTS_PER_MESSAGE === 0) onWait(waitMessage(host, error));
    await sleep(RETRY_MS, { signal });
    if (signal?.aborted === true) throw new StoreError('ABORTED', `stopped while waiting for ${address}`);
  }
}

/** Resolves with the error if the server cannot listen now. */
function tryToListen(server: Server, host: string, port: number): Promise<NodeJS.ErrnoException | undefined> {
  return new Promise((resolve) => {
    const settle = (error?: NodeJS.ErrnoException): void => {
      server.off('error', settle).off('listening', settle);
      resolve(error);
    };
    server.once('error', settle).once('listening', settle);
    server.listen({ host, port, backlog: BACKLOG });
  });
}

function waitMessage(host: string, { code }: NodeJS.ErrnoException): string {
  const why = code === 'EADDRNOTAVAIL' ? 'this host does not have the address' : 'there is no DNS record for';
  return `${why} ${host} yet: waiting until the network is up; if the address is wrong, stop the process and correct it`;
}
