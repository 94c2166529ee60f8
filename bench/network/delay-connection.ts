import { Socket } from 'node:net';
import { DelayLine } from './delay-line.ts';

/** Maximum bytes in flight in each direction, like a TCP window. Further data waits in the sender's socket. */
const WINDOW_BYTES = 16 * 1024 * 1024;

/**
 * Connects an accepted socket to a local port, as if that were `rttMs` away. Data, closes and resets take half a round
 * trip, and the caller's data first waits one round trip for the TCP handshake. The kernel has already accepted the
 * caller, so a refusal reaches it as a reset, after one round trip.
 *
 * @param addedRttMs - returns what a slow link now adds to the round trip of data
 */
export function delayConnection(
  caller: Socket,
  port: number,
  rttMs: number,
  addedRttMs: () => number = () => 0,
): void {
  const server = new Socket({ allowHalfOpen: true }).setNoDelay();
  new DelayLine(rttMs / 2).send(() => server.connect(port, '127.0.0.1'));
  forward(caller, server, new DelayLine(rttMs / 2, rttMs), addedRttMs);
  forward(server, caller, new DelayLine(rttMs / 2), addedRttMs);
}

function forward(from: Socket, to: Socket, line: DelayLine, addedRttMs: () => number): void {
  let inFlightBytes = 0;
  from.on('data', (chunk) => {
    inFlightBytes += chunk.length;
    if (inFlightBytes > WINDOW_BYTES) from.pause();
    const onWritten = (): void => {
      inFlightBytes -= chunk.length;
      if (inFlightBytes <= WINDOW_BYTES) from.resume();
    };
    line.send(() => to.write(chunk, onWritten), addedRttMs() / 2);
  });
  from.on('end', () => line.send(() => to.end()));
  from.on('error', () => line.send(() => reset(to)));
}

/** During a pending shutdown, `resetAndDestroy()` fails and leaks the handle, so an ending socket is only closed. */
function reset(socket: Socket): void {
  if (socket.writableEnded || socket.destroyed) socket.destroy();
  else socket.resetAndDestroy();
}
