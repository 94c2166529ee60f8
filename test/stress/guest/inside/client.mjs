/** The application in the guest: `client.mjs TASK ENDPOINTS ARGUMENTS...`. Each task returns whether it has succeeded. */
import { randomBytes } from 'node:crypto';
import { appendFileSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';

const MIB = 2 ** 20;
const { connect } = createRequire('/srv/expenses/')('kvorum/client');
const [task, endpoints, ...args] = process.argv.slice(2);
const client = connect(endpoints, { timeoutMs: 60_000, onConnection: () => undefined });

process.exit((await { write, verify, fill }[task](...args)) ? 0 : 1);

/** Puts numbered keys, the last one after SIGTERM, and lists the acknowledged ones outside the guest. */
async function write(name) {
  const stop = new AbortController();
  process.on('SIGTERM', () => stop.abort());
  for (let count = 0; ; count++) {
    const isLast = stop.signal.aborted;
    await client.kv.put(`${name}/${count}`, 'x');
    appendFileSync(`/share/${name}.acknowledged`, `${name}/${count}\n`);
    if (isLast) return true;
    await sleep(100);
  }
}

async function verify(name) {
  const keys = readFileSync(`/share/${name}.acknowledged`, 'utf8').split('\n').filter(Boolean);
  const entries = await Promise.all(keys.map((key) => client.kv.get(key)));
  const lost = entries.filter((entry) => entry === undefined).length;
  console.info(`${keys.length} acknowledged, ${lost} lost`);
  return keys.length > 0 && lost === 0;
}

/** Writes this many MiB of values. Without that number, it writes until the store responds with NO_SPACE. */
async function fill(valueBytes, totalMib = Infinity) {
  const value = randomBytes(Number(valueBytes));
  let count = 0;
  const writers = Array.from({ length: Math.min(512, MIB / value.length) }, async () => {
    while (count * value.length < totalMib * MIB) await client.kv.put(`fill/${count++}`, value);
  });
  const { code = 'OK' } = await Promise.all(writers).catch((error) => ({
    code: error.code ?? error.message,
  }));
  console.info(`${code} after ${count} values of ${value.length} bytes`);
  return code === (totalMib === Infinity ? 'NO_SPACE' : 'OK');
}
