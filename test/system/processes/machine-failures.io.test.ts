/** What `kvorum node` does about the mistakes of a state machine's module. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../src/index.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

const PACKAGE = new URL('../../../dist/package/', import.meta.url);

const MODULE = `
import { createRequire } from 'node:module';
import { command, defineMachine } from '${PACKAGE.href}index.js';
const { randomUUID } = createRequire(import.meta.url)('node:crypto');
const run = (code) => command({ fields: {}, apply: (records) => ({ result: code(records) ?? null }) });
let late = 0;
export const strict = defineMachine({ name: 'strict', version: 1, queries: {}, commands: { id: run(() => randomUUID()) } });
export const careless = defineMachine({ name: 'careless', queries: {}, commands: {
  now: run(() => Date.now()),
  typo: run((records) => records.get('none').count),
  later: run((records) => {
    setTimeout(() => { late++; records.put('late', 1); });
    void (async () => { await 0; late++; throw new Error('in a promise'); })();
    void Promise.reject('no error');
  }),
  late: run(() => late),
} });
`;

test('a node logs and counts the failures of custom state machines, and keeps running', async () => {
  const directory = temporaryDirectory();
  const module = join(directory, 'machines.mjs');
  writeFileSync(module, MODULE);
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const flags = [
    '--id=1',
    '--cluster-id=mistakes',
    `--members=1=${address}`,
    `--machine=${module}`,
    '--log=json',
  ];
  const program = new URL('kvorum.js', PACKAGE).pathname;
  const node = spawn(process.execPath, [program, 'node', `--dir=${join(directory, 'data')}`, ...flags]);
  const exited = once(node, 'exit');
  onTestFinished(async () => {
    node.kill('SIGKILL');
    await exited;
  });
  let log = '';
  node.stderr.on('data', (chunk) => (log += String(chunk)));
  const lineWith = (text: string): Promise<unknown> =>
    until(`the log has ${text}`, () => {
      const line = log
        .split('\n')
        .slice(0, -1)
        .find((each) => each.includes(text));
      return line === undefined ? undefined : (JSON.parse(line) as unknown);
    });
  await lineWith('"leader"');
  await using client = connect(address, { timeoutMs: 60_000 });
  const send = (machine: string, kind: string): Promise<{ readonly result: unknown }> =>
    client.machine(machine).command({ kind });

  await expect(send('strict', 'id')).rejects.toThrow('crypto.randomUUID() differs between nodes');
  await expect(send('careless', 'now')).rejects.toThrow('differs between nodes');
  expect(await lineWith('command now')).toMatchObject({
    machine: 'careless',
    stack: expect.stringContaining('machines.mjs'),
  });

  await Promise.allSettled(Array.from({ length: 50 }, () => send('careless', 'typo')));
  expect(await lineWith('command typo')).toMatchObject({
    event: 'machine failed',
    machine: 'careless',
    index: expect.any(Number),
    message: expect.stringContaining("reading 'count'"),
    stack: expect.stringContaining('machines.mjs'),
  });
  expect(log.match(/command typo/g)?.length).toBeLessThan(10);

  await send('careless', 'later');
  await lineWith('uncaught error in a machine module');
  // The leader's dry run of the command may have scheduled them too.
  await until('the callbacks have run', async () => Number((await send('careless', 'late')).result) >= 2);
  const metrics = await (await fetch(`http://${address}/metrics`)).text();
  expect(metrics).toContain('kvorum_machine_failures_total{machine="careless"} 51');
  expect(metrics).toContain('kvorum_machine_failures_total{machine="strict"} 1');
});
