/**
 * `npm run stress -- signals [--calls N] [--port P]`: makes N service calls, gets and puts, half with one signal that never
 * aborts, and half with a signal each. Exits with 1 if the heap does not level off.
 */

import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as pause } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { scriptFlags } from '../../../bench/script-flags.ts';
import { KvorumTarget } from '../../../bench/targets/kvorum.ts';
import { connect } from '../../../src/client/client.ts';
import { join } from '../../../src/service/join.ts';
import { clusterPort } from '../../support/worker-ports.ts';

const IN_FLIGHT = 50;
const ROUNDS = 5;
/** A leaked weak reference takes about 55 bytes. */
const BYTES_PER_CALL_MAX = 25;
const timeoutMs = 60_000;

const flags = scriptFlags('stress -- signals', {
  calls: { type: 'string', default: '200000' },
  port: { type: 'string', default: String(clusterPort()) },
});
const callsPerRound = Number(flags.calls) / 2 / ROUNDS;
setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

const target = await KvorumTarget.create({ firstPort: Number(flags.port), size: 1 });
try {
  await target.start();
  await using store = connect(target.cluster.endpoints, { timeoutMs });
  const server = createServer((_, response) => response.end('ok')).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const service = await join(server, { service: 'users', store, signals: false, noticeMs: 1 });
  const calls: Record<string, (signal: AbortSignal) => Promise<unknown>> = {
    'service calls': async (signal) => (await service.call('users').fetch('/', { signal, timeoutMs })).text(),
    puts: (signal) => store.kv.put('key', 'value', { signal }),
    gets: (signal) => store.kv.get('key', { signal }),
  };
  const shutdown = new AbortController();
  console.info(`${''.padEnd(30)}heap after each round, MiB       bytes per call`);
  for (const [name, call] of Object.entries(calls)) {
    await measure(`${name}, shared signal`, () => call(shutdown.signal));
    await measure(`${name}, own signals`, () => call(new AbortController().signal));
  }
  await service.close();
} finally {
  await target.stop();
}

async function measure(name: string, call: () => Promise<unknown>): Promise<void> {
  process.stdout.write(name.padEnd(29));
  const heaps: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    let left = callsPerRound;
    const work = async (): Promise<void> => {
      while (left-- > 0) await call();
    };
    await Promise.all(Array.from({ length: IN_FLIGHT }, work));
    // Each finalizer releases what the next collection frees.
    for (let pass = 0; pass < 5; pass++) await pause(50).then(collectGarbage);
    heaps.push(process.memoryUsage().heapUsed);
    process.stdout.write((heaps[round]! / 2 ** 20).toFixed(1).padStart(6));
  }
  // The first round fills caches.
  const bytes = Math.round((heaps.at(-1)! - heaps[0]!) / (ROUNDS - 1) / callsPerRound);
  console.info(`${String(bytes).padStart(18)}${bytes > BYTES_PER_CALL_MAX ? '  keeps growing' : ''}`);
  if (bytes > BYTES_PER_CALL_MAX) process.exitCode = 1;
}
