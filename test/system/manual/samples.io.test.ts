/** Runs each sample in the manual as a reader would: in a new project with only the packed package. */

import { writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { findFreeBlock } from '../../../cluster/ports.ts';
import { connect } from '../../../src/client/client.ts';
import { present } from '../../../src/lib/base/assert.ts';
import { createAuthority, issueCertificate } from '../../../src/lib/x509/issue-certificate.ts';
import { type Running, startNode } from '../../cli/run-cli.ts';
import { freePorts } from '../../support/free-ports.ts';
import { refusingPorts } from '../../support/refusing-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { clusterPort } from '../../support/worker-ports.ts';
import { createInstalledProject, runIn } from '../package/installed.ts';
import { compile, STRIPPABLE } from './project.ts';
import { type Sample, SAMPLES, setPort, writeSample } from './samples.ts';

const directory = temporaryDirectory();
const project = join(directory, 'project');

/** The manual's samples, written into a project whose store is either running or unavailable. */
interface WrittenSamples {
  readonly endpoints: readonly string[];
  /** Path of each sample's program. */
  readonly paths: readonly string[];
}

let withStore: WrittenSamples;
let withoutStore: WrittenSamples;
const unreachable = await refusingPorts(3);

/** Writes all of the manual's samples into a directory of the project. */
function write(directory: string, nodes: readonly number[]): WrittenSamples {
  const endpoints = nodes.map((port) => `127.0.0.1:${port}`);
  const paths = SAMPLES.map((sample) => {
    const path = writeSample(join(project, directory), sample, nodes);
    if (sample.text.includes(".pem'")) writeSecrets(dirname(path));
    return path;
  });
  return { endpoints, paths };
}

/** Returns the path that runs the sample with this file name. */
function pathOf(name: string): string {
  return present(withStore.paths[SAMPLES.findIndex(({ file }) => file === name)], `the manual has ${name}`);
}

/** Starts a sample's process. Returns it together with the port that it listens on, if any. */
async function startSample(
  { endpoints, paths }: WrittenSamples,
  sample: Sample,
): Promise<{ readonly program: Running; readonly port: number; readonly file: string }> {
  const path = present(paths[SAMPLES.indexOf(sample)], 'each sample is written');
  // Picks the port as late as possible, since another process could take it in the meantime.
  const [port = 0] = await freePorts(1);
  setPort(path, port);
  const program = startNode([path], { endpoints, cwd: dirname(path) });
  return { program, port, file: basename(path) };
}

/** Writes the files that TLS samples refer to, as `npx kvorum cert` and `npx kvorum token` would create them. */
function writeSecrets(directory: string): void {
  const authority = createAuthority({ name: 'manual' });
  const { cert, key } = issueCertificate(authority, { hosts: ['127.0.0.1'] });
  for (const [name, text] of Object.entries({ ca: authority.cert, orders: cert, 'orders-key': key }))
    writeFileSync(join(directory, `${name}.pem`), text);
  writeFileSync(join(directory, 'billing.token'), 'token\n');
}

/** Runs the installed command. Without `--no`, npx would fetch a missing command from the registry. */
const npx = (...words: readonly string[]): Promise<string> =>
  runIn(join(project, 'with-store'), 'npx', ['--no', 'kvorum', ...words], {
    env: { ...process.env, KVORUM_ENDPOINTS: withStore.endpoints[0] },
  });

beforeAll(async () => {
  await createInstalledProject(project, [
    '@types/node@26',
    '@grpc/grpc-js@1',
    'zod@4',
    '@duckdb/node-api@2.0.1-r.2',
  ]);
  const first = present(await findFreeBlock(clusterPort(), 3), 'three ports are free');
  withStore = write('with-store', [first, first + 1, first + 2]);
  withoutStore = write('without-store', unreachable.ports);
  expect(compile(project, { ...STRIPPABLE, noEmit: true })).toEqual([]);
  await npx('cluster', 'start', '--detach', '--port', String(first), '--machine', pathOf('counter.ts'));
});

afterAll(async () => {
  unreachable.release();
  await npx('cluster', 'stop');
});

test.each(SAMPLES.map((sample) => [sample.name, sample] as const))(
  '%s prints what the manual says',
  async (_, sample) => {
    const { program, port } = await startSample(withStore, sample);
    if (sample.kind === 'watches') await untilChangeIsShown(program, withStore.endpoints);
    if (sample.kind === 'serves') await untilJoined(port);
    if (sample.kind === 'works') await untilWorking(withStore.endpoints);
    if (sample.kind !== 'stops') program.process.kill('SIGINT');
    const { status, stdout, stderr } = await program.ended;
    // Node reports no exit status for a process killed by Ctrl-C.
    expect({ status, stderr }).toEqual({ status: sample.kind === 'watches' ? null : 0, stderr: '' });
    const printed = linesOf(Buffer.from(stdout, 'latin1').toString());
    expect(printed).toEqual(expect.arrayContaining([...sample.output]));
  },
);

/** The warning of a process that is waiting for the store. */
const WAITING = /^\(node:\d+\) \[KVORUM_STORE_AWAY\] Warning: .*: no node responds at 127.*\n\(Use .*\)\n$/;

test('while the store is unavailable, each sample exits or waits with a clear message', async () => {
  const needy = SAMPLES.filter(({ needsStore }) => needsStore);
  const ends = await Promise.all(
    needy.map(async (sample) => {
      const { program, port, file } = await startSample(withoutStore, sample);
      if (sample.kind === 'serves') await untilJoined(port);
      // A sample that starts a worker and then makes a call warns first, and exits when the call fails.
      const mayWait = sample.kind !== 'stops' || !sample.text.includes('.work(');
      // The message may arrive in several chunks.
      const waits = await until(`a message of ${sample.name}`, () => {
        if (mayWait && WAITING.test(program.stderr())) return 'yes';
        return program.process.exitCode === null ? undefined : 'no';
      });
      if (waits === 'yes') program.process.kill('SIGINT');
      return { sample, file, waits, ...(await program.ended) };
    }),
  );
  for (const { sample, file, waits, status, stderr } of ends) {
    const { name, kind } = sample;
    const endsInOrder = kind === 'serves' || kind === 'works';
    if (endsInOrder) expect({ name, waits }).toEqual({ name, waits: 'yes' });
    // Node reports no exit status for a process killed by Ctrl-C.
    const wanted = endsInOrder ? 0 : waits === 'yes' ? null : 1;
    const message = waits === 'yes' ? WAITING : endsAt(file);
    expect({ name, status, stderr }).toEqual({
      name,
      status: wanted,
      stderr: expect.stringMatching(message),
    });
  }
});

/** Matches the message of a process that exits because one of its calls failed. */
function endsAt(file: string): RegExp {
  return new RegExp(`\\nStoreError: .* no node responds at 127.*\\n[^]*/${file}:\\d+:`);
}

test.each([
  ['gateway', 'apply', 'gateway.mjs'],
  ['sim', '--test', './counter-simulation.js', '--seed', '1', '--seconds', '10'],
])('npx kvorum %s %s accepts the file from the manual', async (...words) => {
  expect(await npx(...words)).not.toBe('');
});

test('`migrate` accepts the migrations of the manual', async () => {
  expect(await npx('migrate', pathOf('migrations.ts'), '--dry-run')).toContain('001-cents');
});

const linesOf = (text: string): readonly string[] => text.split('\n');

/** Changes keys until a process that watches them prints one of the changes. */
async function untilChangeIsShown(program: Running, endpoints: readonly string[]): Promise<void> {
  await using client = connect(endpoints);
  const revisions = new Set<string>();
  await until('a change on display', async () => {
    const put = await client.kv.put('config/size', 'large');
    const added = await client.machine('counter').command({ kind: 'add', name: 'visits', by: 1 });
    for (const { revision } of [put, added]) revisions.add(String(revision));
    return linesOf(program.stdout()).some((line) => revisions.has(line.split(' ', 1)[0] ?? ''));
  });
}

/** Waits until a worker has registered its schedule with the cluster. */
async function untilWorking(endpoints: readonly string[]): Promise<void> {
  await using client = connect(endpoints);
  await until('the schedule of a worker', async () =>
    (await client.queues()).some(({ schedule }) => schedule !== undefined),
  );
}

/**
 * Waits until a server has joined, since only then does Ctrl-C shut it down gracefully. Then sends a request that names
 * a gateway which the server does not know yet.
 */
async function untilJoined(port: number): Promise<void> {
  const url = `http://127.0.0.1:${port}`;
  await until('the answer of a service to health checks', async () => {
    const response = await fetch(`${url}/livez`).catch(() => undefined);
    return (await response?.text()) === 'ok\n';
  });
  await (await fetch(`${url}/users/7`, { headers: { 'x-kvorum-caller': 'key.caller.proof' } })).text();
}
