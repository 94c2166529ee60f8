/**
 * Checks the invariants of both ends of the clients' connections. The product keeps no list of them, so this module
 * observes calls of their methods. It changes their prototypes for good, which suits only a program of `runVirtually`.
 */

import { Dialer } from '../../../../src/client/connections/dialer.ts';
import { Link } from '../../../../src/client/connections/link.ts';
import { ClientConnection } from '../../../../src/node/clients/client-connection.ts';
import { VirtualProcess } from '../../../support/virtual/virtual-process.ts';
import type { World } from '../../../support/virtual/world.ts';

type Connection = Link | ClientConnection;

/** Maximum number of checked connections in one process. Closed ones accumulate, and would slow down every event. */
const CONNECTIONS_MAX = 12;
/** The connections of each process, with the most recently used one last. */
const CONNECTIONS = new WeakMap<VirtualProcess, Set<Connection>>();

afterCall(Dialer.prototype, 'open', (_, link) => track(link as Link));
for (const method of ['send', 'close'] as const) afterCall(Link.prototype, method, track);
for (const method of ['push', 'keepAlive', 'refuse', 'close'] as const)
  afterCall(ClientConnection.prototype, method, track);

/**
 * After each event of the world, checks the connections of the process that has handled it. A violation ends the run
 * as an uncaught error.
 *
 * @param onChecked - gets the number of checked connections
 */
export function checkConnections({ clock }: World, onChecked?: (count: number) => void): void {
  clock.afterEvent = () => {
    const connections = CONNECTIONS.get(VirtualProcess.current);
    if (connections === undefined) return;
    for (const connection of connections) connection.checkInvariants();
    onChecked?.(connections.size);
  };
}

function track(connection: Connection): void {
  const connections = CONNECTIONS.get(VirtualProcess.current) ?? new Set();
  CONNECTIONS.set(VirtualProcess.current, connections);
  connections.delete(connection);
  connections.add(connection);
  const [oldest] = connections;
  if (connections.size > CONNECTIONS_MAX) connections.delete(oldest!);
}

function afterCall<T extends object>(
  prototype: T,
  method: keyof T,
  observe: (instance: T, result: unknown) => void,
): void {
  const original = prototype[method] as (this: T, ...args: unknown[]) => unknown;
  Reflect.set(prototype, method, function (this: T, ...args: unknown[]) {
    const result = original.apply(this, args);
    observe(this, result);
    return result;
  });
}
