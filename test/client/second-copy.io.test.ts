/** The bundle is a second copy of the library beside the modules that tests import. */

import { createRequire } from 'node:module';
import { expect, test } from 'vitest';
import { z } from 'zod';
import * as first from '../../src/index.ts';
import * as firstService from '../../src/service/join.ts';
import { InProcessCluster } from '../node/in-process-cluster.ts';
import { startService, urlOf } from '../service/fixture.ts';
import { captureWarnings } from '../support/capture-output.ts';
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
