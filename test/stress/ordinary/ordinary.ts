/**
 * `npm run stress -- ordinary [--minutes N] [--restarts N]`: runs a local cluster with its shop under ordinary load,
 * with rolling restarts of all processes. No faults are injected, so it exits with 1 if any alert fires.
 */

import { execFile, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { scriptFlags } from '../../../bench/script-flags.ts';
import { programPath } from '../../../cluster/spawn-process.ts';
import { WebhookReceiver } from '../../apps/alerts/webhook-receiver.ts';
import { OrdinaryLoad } from './ordinary-load.ts';

const MINUTE_MS = 60_000;

interface Started {
  readonly endpoints: readonly string[];
  readonly shop: { readonly gateway: string };
}

const flags = scriptFlags('stress -- ordinary', {
  minutes: { type: 'string', default: '60' },
  restarts: { type: 'string', default: '3' },
});
const [minutes, restarts] = [Number(flags.minutes), Number(flags.restarts)];
const directory = mkdtempSync(join(tmpdir(), 'kvorum-ordinary-'));

/** Runs a `kvorum cluster` subcommand and returns its output. */
async function cluster(...words: readonly string[]): Promise<string> {
  const args = [programPath(), 'cluster', ...words, `--dir=${directory}/cluster`];
  return (await promisify(execFile)(process.execPath, args, { cwd: directory })).stdout;
}

const port = String(randomInt(20_000, 30_000));
const started = JSON.parse(
  await cluster('start', '--detach', '--shop', '--no-consul', '--port', port, '--json'),
) as Started;
await using hook = await WebhookReceiver.open();
const watch = spawn(
  process.execPath,
  [programPath(), 'alert', 'run', '--webhook', hook.url.href, '--endpoints', started.endpoints.join(',')],
  { stdio: ['ignore', 'inherit', 'inherit'] },
);
const load = new OrdinaryLoad(started.endpoints, started.shop.gateway);
const pauseMs = (minutes * MINUTE_MS) / (restarts + 1);
for (let round = 0; round <= restarts; round++) {
  await sleep(pauseMs);
  console.info(`${Math.round(((round + 1) * pauseMs) / MINUTE_MS)} min: ${load.describe()}`);
  if (round === restarts) break;
  for (const name of ['1', '2', '3', 'shop-1', 'shop-2', 'gateway-1']) {
    await cluster('restart', name);
    await sleep(5_000);
  }
}
await load.stop();
watch.kill();
await cluster('stop');
rmSync(directory, { recursive: true });
for (const { message } of hook.received)
  console.error(`${message.since} ${message.state} ${message.name} ${message.subject}: ${message.text}`);
console.info(`${minutes} min, ${restarts} rolling restarts: ${hook.received.length} alerts`);
process.exitCode = hook.received.length === 0 ? 0 : 1;
