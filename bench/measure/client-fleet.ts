/** A process with many clients, each with a login, a registration, a mirror and a watch. Its parent controls it. */

import { syncBuiltinESMExports } from 'node:module';
import tls from 'node:tls';
import { pathToFileURL } from 'node:url';
import type { connect } from '../../src/client/client.ts';
import type { Mirror } from '../../src/client/mirror/mirror.ts';
import { runAll } from './closed-load.ts';

export interface FleetOptions {
  readonly library: string;
  readonly endpoints: readonly string[];
  readonly ca: string;
  /** Each user's password is its name. */
  readonly users: readonly string[];
  readonly count: number;
  readonly key: string;
}

/** The response to a message with a value of the key. */
export interface FleetReport {
  /** Number of mirrors that have the value. */
  readonly current: number;
  /** Number of TLS connections that a node has accepted so far, including those that were abandoned. */
  readonly handshakes: number;
  /** The key exchange of the last handshake, which the host's OpenSSL configuration may choose. */
  readonly keyExchange: string;
}

const SERVICES = 50;
const START_MS = 120_000;

const { library, endpoints, ca, users, count, key } = JSON.parse(process.argv[2] ?? '') as FleetOptions;
const totals = { handshakes: 0, keyExchange: '' };
const connectTls = tls.connect;
tls.connect = ((options: tls.ConnectionOptions) =>
  connectTls(options)
    .once('connect', () => totals.handshakes++)
    .once('secureConnect', noteKeyExchange)) as typeof connectTls;
syncBuiltinESMExports();
process.once('disconnect', () => process.exit());

const exported = (await import(pathToFileURL(library).href)) as { readonly connect: typeof connect };
const mirrors: Mirror<string>[] = [];
await runAll(startClient, { count, inFlight: 10 });
process.on('message', (value) => {
  const current = mirrors.filter((mirror) => mirror.get(key) === value).length;
  process.send?.({ ...totals, current } satisfies FleetReport);
});
process.send?.('ready');

function noteKeyExchange(this: tls.TLSSocket): void {
  const key = this.getEphemeralKeyInfo();
  totals.keyExchange = (key !== null && 'name' in key ? key.name : undefined) ?? 'unknown';
}

async function startClient(at: number): Promise<void> {
  const user = users[at % users.length] ?? '';
  // A client with a single endpoint starts faster. It learns the other endpoints from that node.
  const client = exported.connect(endpoints.slice(0, 1), {
    tls: { ca },
    user,
    password: user,
    onConnection: () => undefined,
  });
  mirrors.push(client.mirror(key, { decode: (entry) => entry.text() }));
  client.registry.watch({ service: `s${(at + 1) % SERVICES}` });
  await client.registry.register(
    { service: `s${at % SERVICES}`, address: '127.0.0.1', port: 0 },
    { timeoutMs: START_MS },
  );
}
