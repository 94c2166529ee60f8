/** `kvorum run --instances`: autoscaling of a program's instances with the load. */

import { setTimeout } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { Client } from '../../../../src/client/client.ts';
import type { RegistryEvent } from '../../../../src/client/registry-client.ts';
import { setUp } from '../../../client/fixture.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { until } from '../../../support/until.ts';
import { start, type Running } from '../../run-cli.ts';

const TIMEOUT_MS = 180_000;

/** Handles one request at a time without using CPU, like an application that waits for a database. */
const SERVER = `
  const clock = new Int32Array(new SharedArrayBuffer(4));
  const server = require('node:http').createServer((request, response) => {
    if (request.url === '/slow') Atomics.wait(clock, 0, 0, 50);
    response.end(process.env.PORT);
  });
  server.listen(Number(process.env.PORT), '127.0.0.1');
  process.on('SIGTERM', () => server.close(() => process.exit(0)));
`;

interface Group {
  readonly client: Client;
  readonly program: Running;
  readonly port: number;
  readonly ports: () => Promise<readonly number[]>;
}

async function startGroup(flags: readonly string[], server = SERVER): Promise<Group> {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const [port = 0] = await freePorts(1);
  const words = ['run', '--service', 'busy', '--port', String(port), '--notice', '300ms', ...flags, '--'];
  const program = start([...words, process.execPath, '-e', server, String(port)], { endpoints });
  const ports = async (): Promise<readonly number[]> =>
    (await client.registry.lookup('busy')).flatMap((each) => (each.status === 'passing' ? [each.port] : []));
  return { client, program, port, ports };
}

/** Waits until this number of instances is registered and passing. */
function open({ ports }: Group, count: number): Promise<true> {
  return until(
    { what: `${count} instances`, timeoutMs: TIMEOUT_MS },
    async () => (await ports()).length === count,
  );
}

/**
 * Sends requests to all instances until it is stopped, and returns the responses. Each client looks up an instance
 * before its request; meanwhile the other clients keep the instances busy, even on a slow host. Only delays between the
 * requests produce a load that is light on such a host too.
 */
async function load(
  { ports }: Group,
  stop: AbortSignal,
  { path = '/slow', visitors = 6, pauseMs = 0 } = {},
): Promise<readonly unknown[]> {
  const responses: unknown[] = [];
  const runVisitor = async (visitor: number): Promise<void> => {
    while (!stop.aborted) {
      const open = await ports();
      const port = open[visitor % open.length];
      if (port !== undefined) responses.push(await ask(port, path));
      if (pauseMs > 0) await setTimeout(pauseMs);
    }
  };
  await Promise.all(Array.from({ length: visitors }, (_, visitor) => runVisitor(visitor)));
  return responses;
}

const ask = (port: number, path: string): Promise<unknown> =>
  fetch(`http://127.0.0.1:${port}${path}`)
    .then((response) => response.text())
    .catch((error: unknown) => error);

test('instances are started under load, and shut down gracefully afterwards', async () => {
  const group = await startGroup(['--instances', '1..2']);
  const { client, program } = group;
  await open(group, 1);
  const over = new AbortController();
  const loading = load(group, over.signal);
  await open(group, 2);
  expect(program.stderr()).toMatch(/busy starts 1 more, alongside 1: busy for \d+ % of the last 10 s\n/);
  over.abort();
  expect((await loading).filter((response) => typeof response !== 'string')).toEqual([]);

  const events: RegistryEvent[] = [];
  const watching = (async () => {
    for await (const event of client.registry.watch({ service: 'busy' })) events.push(event);
  })();
  const later = new AbortController();
  const light = load(group, later.signal, { path: '/', visitors: 2, pauseMs: 200 });
  await open(group, 1);
  await until({ what: 'the end of an instance', timeoutMs: TIMEOUT_MS }, () =>
    events.some(({ kind }) => kind === 'deregister'),
  );
  later.abort();
  expect((await light).filter((response) => typeof response !== 'string')).toEqual([]);
  expect(events.map(({ kind }) => kind).slice(-2)).toEqual(['draining', 'deregister']);
  const acts = (await client.alerts.events()).map(({ name, subject }) => [name, subject]);
  expect(acts).toEqual([
    ['instances-started', 'busy'],
    ['instance-ended', 'busy'],
  ]);
  program.process.kill('SIGTERM');
  expect(await program.ended).toMatchObject({ status: 0 });
  await client.close();
  await watching.catch(() => undefined);
});

test('`kvorum run --report-only` only reports how many instances the load needs', async () => {
  const group = await startGroup(['--instances', '1..2', '--report-only']);
  const { program, ports } = group;
  await open(group, 1);
  const over = new AbortController();
  const loading = load(group, over.signal);
  await until({ what: 'advice', timeoutMs: TIMEOUT_MS }, () =>
    program.stderr().includes('would act: busy starts 1 more'),
  );
  over.abort();
  await loading;
  expect(await ports()).toHaveLength(1);
  program.process.kill('SIGTERM');
  expect(await program.ended).toMatchObject({ status: 0 });
});

test('an instance that crash-loops at startup does not affect the other instances', async () => {
  const broken = `if (process.env.PORT !== process.argv[1]) process.exit(7); ${SERVER}`;
  const group = await startGroup(['--instances', '2'], broken);
  const { program, port, ports } = group;
  await until({ what: 'a long pause', timeoutMs: TIMEOUT_MS }, () =>
    /busy at port \d+ exited with status 7, and restarts in 4 s\n/.test(program.stderr()),
  );
  expect(await ports()).toEqual([port]);
  expect(await ask(port, '/')).toBe(String(port));
  expect(program.stderr().match(/exited with status 7/g)).toHaveLength(4);
  program.process.kill('SIGTERM');
  expect(await program.ended).toMatchObject({ status: 0 });
});
