/** The bundle is a second copy of the library beside the modules that tests import. */

import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { z } from 'zod';
import { Definitions } from '../../src/apps/api/definitions.ts';
import * as first from '../../src/index.ts';
import { PROTOCOL_VERSION, PROTOCOL_VERSION_MIN } from '../../src/lib/base/version.ts';
import * as firstService from '../../src/service/join.ts';
import { memoryStore } from '../../src/testing/simulation/simulate.ts';
import { InProcessCluster } from '../node/in-process-cluster.ts';
import { startService, urlOf } from '../service/fixture.ts';
import { captureWarnings } from '../support/capture-output.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { open } from './collection/fixture.ts';

const require = createRequire(import.meta.url);
const load = (entry: string): unknown => require(`../../dist/package/${entry}.js`);
const second = load('index') as typeof first;
const secondService = load('service') as typeof firstService;

test.each(['StoreError', 'Declined', 'StepError', 'RetryAfter', 'ServiceError', 'Client'] as const)(
  'instanceof %s accepts both copies, and a subclass only its own instances',
  (name) => {
    const [One, Other] = [
      { ...first, ...firstService }[name],
      { ...second, ...secondService }[name],
    ] as unknown as [ErrorConstructor, ErrorConstructor];
    class Own extends One {}
    const values: unknown[] = [
      ...[One, Other, Own, Error].map(({ prototype }) => Object.create(prototype)),
      null,
      name,
    ];
    expect(One).not.toBe(Other);
    for (const Class of [One, Other])
      expect(values.map((value) => value instanceof Class)).toEqual([true, true, true, false, false, false]);
    expect(values.map((value) => value instanceof Own)).toEqual([false, false, true, false, false, false]);
  },
);

test("a client understands another copy's definitions and errors", async () => {
  captureWarnings();
  const store = open();
  const notes = second.defineCollection('notes', { schema: z.object({ id: z.number().min(2) }), key: 'id' });
  await expect(store.collection(notes).insert({ id: 1 })).rejects.toThrow('(key 1)');
  const orders = store.workflow(second.defineWorkflow('order', { result: z.boolean() }));
  const charge = () => Promise.reject(new second.Declined('no'));
  await using _ = orders.work(
    (_input, run) =>
      run
        .step('charge', charge, { attempts: 1 })
        .catch((error: unknown) => error instanceof second.StepError && !error.inDoubt),
    { signals: false },
  );
  await orders.start({}, { id: 'one' });
  expect(await orders.result('one')).toBe(true);
});

test("join takes another copy's client, and that copy knows the request", async () => {
  await using cluster = await InProcessCluster.start(1);
  await using store = second.connect(cluster.address(1));
  await using service = await startService({ service: 'web', store }, (request, response) => {
    void secondService
      .callerOf(request)
      .then(() => response.end(secondService.contextHeaders()['x-request-id']));
  });
  expect(await (await fetch(urlOf(service), { headers: { 'x-request-id': 'one' } })).text()).toBe('one');
});

/** Loads the bundle as it would be this many releases later. */
function loadRelease(distance: number): typeof first {
  const directory = temporaryDirectory();
  const source = fileURLToPath(new URL('../../dist/package', import.meta.url));
  cpSync(source, directory, { recursive: true, filter: (path) => path === source || path.endsWith('.cjs') });
  const [max, min] = [PROTOCOL_VERSION + distance, PROTOCOL_VERSION_MIN + distance];
  for (const name of readdirSync(directory).filter((each) => each.startsWith('base-'))) {
    const code = readFileSync(join(directory, name), 'utf8');
    writeFileSync(
      join(directory, name),
      code.replace(/(OWN_VERSIONS = )\{[^}]*\}/, `$1{ min: ${min}, max: ${max} }`),
    );
  }
  return require(join(directory, 'index.cjs'));
}

test.each([
  [-2, 'too old'],
  [-1, undefined],
  [1, undefined],
  [2, 'too new'],
])(
  'definitions and clients from a distance of %i releases get the refusal: %s',
  async (distance, refusal) => {
    const other = loadRelease(distance);
    await using cluster = await InProcessCluster.start(1);
    await using store = other.connect(cluster.address(1));
    await using client = memoryStore();
    const server = createServer().listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    const collection = other.defineCollection('notes', { schema: z.object({ id: z.number() }), key: 'id' });
    const machine = other.defineMachine({ name: 'empty', commands: {}, queries: {} });
    const uses: Record<string, () => unknown> = {
      collection: () => client.collection(collection),
      job: () => client.job(other.defineJob('mail')),
      workflow: () => client.workflow(other.defineWorkflow('order')),
      migration: () => client.migrate([other.defineMigration('001', { collection })]),
      machine: () => memoryStore({ machines: [machine] }).close(),
      api: () => new Definitions({ collection }),
      join: async () =>
        (await firstService.join(server, { service: 'web', store, signals: false, noticeMs: 0 })).close(),
    };
    for (const [name, use] of Object.entries(uses)) {
      const error = await Promise.try(use).then(
        () => undefined,
        (thrown: unknown) => thrown,
      );
      const expected =
        refusal &&
        expect.objectContaining({ code: 'CONFIG_INVALID', message: expect.stringContaining(refusal) });
      expect([name, error]).toEqual([name, expected]);
    }
  },
);
