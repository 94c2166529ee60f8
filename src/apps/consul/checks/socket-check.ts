import { once } from 'node:events';
import { connect as connectPlain, type Socket } from 'node:net';
import { connect as connectSecure } from 'node:tls';
import type { CheckTls } from './check-definition.ts';
import { outcome, type Outcome } from './outcome.ts';
import type { ReachableTargets } from './reachable-targets.ts';

/** Runs a TCP check, which passes if a connection can be opened. */
export async function checkTcp(
  target: string,
  tls: CheckTls | undefined,
  targets: ReachableTargets,
  signal: AbortSignal,
): Promise<Outcome> {
  const socket = await openSocket(target, tls, targets, signal);
  socket.destroy();
  return outcome('passing', `TCP connect ${target}: Success`);
}

/** @param alpn - protocol to negotiate, such as `h2` */
export async function openSocket(
  target: string,
  tls: CheckTls | undefined,
  targets: ReachableTargets,
  signal: AbortSignal,
  alpn?: string,
): Promise<Socket> {
  const [, bracketed, name, port] = /^(?:\[([^\]]+)\]|(.*)):(\d{1,5})$/.exec(target) ?? [];
  const host = bracketed ?? name ?? '';
  if (host === '' && port === undefined) throw new Error(`${target}: missing port in address`);
  targets.require(host);
  const connectOptions = { host: host || '127.0.0.1', port: Number(port), lookup: targets.lookup as never };
  const socket =
    tls === undefined
      ? connectPlain(connectOptions)
      : connectSecure({
          ...connectOptions,
          rejectUnauthorized: !tls.takesAny,
          ...(tls.serverName !== undefined && { servername: tls.serverName }),
          ...(alpn !== undefined && { ALPNProtocols: [alpn] }),
        });
  try {
    await once(socket, tls === undefined ? 'connect' : 'secureConnect', { signal });
    return socket;
  } catch (error) {
    socket.on('error', () => undefined).destroy();
    throw error;
  }
}
