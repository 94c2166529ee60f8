import { expect, onTestFinished, test } from 'vitest';
import { startNode } from '../../cli/run-cli.ts';
import { ScriptedCluster } from '../../client/scripted-cluster.ts';
import { refusingPorts } from '../../support/refusing-ports.ts';
import { until } from '../../support/until.ts';

const PACKAGE = new URL('../../../dist/package/index.js', import.meta.url);
const TESTING = new URL('../../../dist/package/testing.js', import.meta.url);

/** Scripts that wait for the store without a timeout. */
const WAITS: Readonly<Record<string, string>> = {
  'a watch': 'await client.watch({ prefix: "a" }).next();',
  'a watch that begins with the state': 'await client.watch({ prefix: "a", withState: true }).next();',
  'a lock': 'await client.locks.mutex("a").lock();',
  'a mirror': 'await client.mirror("a").ready;',
  'a call without a time limit': 'await client.kv.get("a", { timeoutMs: Infinity });',
  'a call after a failed one':
    'await client.ready({ timeoutMs: 100 }).catch(() => 0); await client.ready({ timeoutMs: Infinity });',
};

test('a process waits while the store is unreachable, and a warning gives the reason', async () => {
  const { ports, release } = await refusingPorts(1);
  onTestFinished(release);
  const endpoints = ports.map((port) => `127.0.0.1:${port}`);
  const programs = Object.entries(WAITS).map(([name, wait]) => {
    const text = `import { connect } from ${JSON.stringify(PACKAGE)}; const client = connect(); ${wait}`;
    return { name, program: startNode(['--input-type=module', '--eval', text], { endpoints }) };
  });
  for (const { name, program } of programs) {
    await until(`a warning of ${name}`, () => program.stderr() !== '');
    expect(program.stderr()).toContain(
      `[KVORUM_STORE_AWAY] Warning: this process is waiting for the store: no node responds at ${endpoints[0]}: connection refused`,
    );
    program.process.kill('SIGINT');
    expect(await program.ended).toMatchObject({ status: null, stdout: '' });
  }
});

/** Scripts that only acquire a resource, and then wait for a signal. */
const HOLDS: Readonly<Record<string, string>> = {
  'a lease': 'await store.leases.grant({ ttlMs: 60_000 });',
  'a lease that ends meanwhile': 'await store.leases.grant({ ttlMs: 500 });',
  'a lock': 'await store.locks.mutex("a").lock();',
  'a registration': 'await store.registry.register({ service: "a", address: "127.0.0.1", port: 1 });',
};

test('a process that holds a resource keeps running while the store is unavailable', async () => {
  const cluster = await ScriptedCluster.start(1);
  onTestFinished(() => cluster.close());
  const programs = Object.entries(HOLDS).map(([name, hold]) => {
    const text = `import { connect } from ${JSON.stringify(PACKAGE)}; const store = connect(); ${hold} console.log("holds");`;
    const program = startNode(['--input-type=module', '--eval', text], { endpoints: cluster.endpoints });
    return { name, program };
  });
  for (const { name, program } of programs) await until(name, () => program.stdout() === 'holds\n');
  await cluster.close();
  for (const { name, program } of programs) {
    await until(`a warning of ${name}`, () => program.stderr() !== '' || program.process.exitCode !== null);
    expect([name, program.stderr()]).toEqual([
      name,
      expect.stringContaining('this process is waiting for the store'),
    ]);
    expect([name, program.process.exitCode]).toEqual([name, null]);
  }
});

/** Scripts that use an in-memory store, and whether each keeps waiting. */
const IN_MEMORY: Readonly<Record<string, boolean>> = {
  ...Object.fromEntries(Object.values(HOLDS).map((hold) => [hold, true])),
  'void store.watch({ prefix: "a" }).next();': true,
  'void store.queue("a").receive();': true,
  'await store.kv.put("a", "1"); store.watch({ prefix: "a" });': false,
  'await (await store.locks.mutex("a").lock()).release();': false,
  'await (await store.leases.grant({ ttlMs: 60_000 })).revoke();': false,
  'void store.watch({ prefix: "a" }).next(); await store.close();': false,
};

test('a process with an in-memory store exits only if it is not waiting for anything', async () => {
  // A single timer would fire in a process that stalled before its exit. A stall counts as only one turn.
  const programs = Object.entries(IN_MEMORY).map(([work, waits]) => {
    const text = `import { memoryStore } from ${JSON.stringify(TESTING)}; const store = memoryStore(); ${work}
      process.once('beforeExit', () => console.log('ends'));
      let turns = 0;
      setInterval(() => ++turns === 20 && console.log('waits'), 10).unref();`;
    return { work, waits, program: startNode(['--input-type=module', '--eval', text]) };
  });
  for (const { work, waits, program } of programs) {
    await until(work, () => program.stdout() !== '');
    expect([work, program.stdout()]).toEqual([work, waits ? 'waits\n' : 'ends\n']);
  }
});
