import { randomUUID } from 'node:crypto';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { type DefinedWorkflow, defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import { open } from '../collection/fixture.ts';
import type { AnyTypes, Run } from './fixture.ts';

type Code = (input: any, run: Run, child: DefinedWorkflow<AnyTypes>) => unknown;

const token = z.string().default(() => randomUUID());
const OLD = z.object({ token, lines: z.array(z.object({})), text: z.string().optional() });
const NEW = OLD.extend({ lines: z.array(z.object({ fee: z.number().default(50), flat: z.string() })) });
const SENT = { lines: [{ flat: '4B' }] };
const ADDS = { version: 2, addFields: true };

/** Lets version 1 run up to its wait for `go`. One schema describes the input, the signal and the child's result. */
async function begin(code: Code, sent: object = SENT, old: z.ZodType = OLD) {
  const store = open();
  const define = (schema: z.ZodType, options: object = {}) => {
    const child = defineWorkflow('quote', { result: schema }) as DefinedWorkflow<AnyTypes>;
    const flow = store.workflow(
      defineWorkflow('order', {
        input: schema,
        signals: { data: schema, go: true },
        ...options,
      }) as DefinedWorkflow<AnyTypes>,
    );
    const handler = (input: unknown, run: Run) => code(input, run, child);
    return { flow, child, check: () => flow.check(handler), work: () => flow.work(handler) };
  };
  const { flow, child, work } = define(old);
  store.workflow(child).work(() => sent);
  // A sender refuses the fields that its own schema would strip.
  const sender = define(z.looseObject({})).flow;
  const id = await sender.start(sent);
  await sender.signal(id, 'data', sent);
  await using _ = work();
  await store.runDueJobs();
  const finish = () => flow.signal(id, 'go', true).then(() => flow.result(id));
  return { id, define, finish };
}

const collect: Code = async (input, run, child) => {
  const values = [input, await run.waitFor('data'), await run.child('price', child, {})];
  const tokens = values.map((value) => value.token).join();
  const recorded = await run.step('tokens', () => tokens);
  await run.waitFor('go');
  return [recorded === tokens, ...values.map(({ lines }) => lines[0])];
};

test('recorded values stay by default, and the check names what they lack', async () => {
  const { id, define, finish } = await begin(collect);
  expect((await define(OLD).check()).warnings).toEqual([]);
  const next = define(NEW, { version: 2 });
  const reason = expect.stringMatching(
    /"lines\[\].fee" in the input.*"lines\[\].flat" in the signal "data".*result of "price" and 1 more: set `addFields/,
  );
  expect(await next.check()).toEqual({ checked: 1, stopped: [], warnings: [{ id, reason }] });
  next.work();
  expect(await finish()).toEqual([true, {}, {}, {}]);
});

test.for([0, 400_000])(
  'addFields records defaults and stripped fields beside %i bytes, and changes no other',
  async (bytes) => {
    const { define, finish } = await begin(collect, { ...SENT, text: 'x'.repeat(bytes) });
    const next = define(NEW, ADDS);
    expect(await next.check()).toEqual({ checked: 1, stopped: [], warnings: [] });
    next.work();
    const line = { fee: 50, flat: '4B' };
    expect(await finish()).toEqual([true, line, line, line]);
  },
);

test('the recording stays if the new schema rejects what was sent', async () => {
  const { define, finish } = await begin(collect);
  define(NEW.extend({ required: z.string() }), ADDS).work();
  expect(await finish()).toEqual([true, {}, {}, {}]);
});

test('the recording stays if the additions would change recorded calls, and the check says so', async () => {
  const { define, finish } = await begin(async (input, run, child) => {
    if (input.lines[0].fee) await run.step('fee', () => {});
    return collect(input, run, child);
  });
  const next = define(NEW, ADDS);
  expect(await next.check()).toMatchObject({
    stopped: [],
    warnings: [{ reason: expect.stringContaining('recorded calls') }],
  });
  next.work();
  expect(await finish()).toEqual([true, {}, {}, {}]);
});

test.for([false, true])(
  "a child's undo gets the same value as the handler; with addFields: %s",
  async (addFields) => {
    const seen: any[] = [];
    const { id, define } = await begin(async (_, run, child) => {
      const price: unknown = await run.child(
        'price',
        child,
        {},
        { undo: (value) => seen.push(value, price) },
      );
      await run.waitFor('go');
    });
    const { flow, work } = define(NEW, { version: 2, addFields });
    await flow.cancel(id);
    work();
    await expect(flow.result(id)).rejects.toThrow('was cancelled');
    expect(seen[0]).toEqual(seen[1]);
    expect('fee' in seen[0].lines[0]).toBe(addFields);
  },
);

test.for([{ addFields: true }, { overlap: true }])(
  '%o is refused where it could have no effect',
  (options) => {
    expect(() => defineWorkflow('order', options)).toThrow(/but no/);
  },
);

test('the check names each recorded value that the new schema rejects, without its data', async () => {
  const { define } = await begin(collect);
  const flat = z.string().refine(() => false, { error: ({ input }) => `not ${String(input)}` });
  const { warnings } = await define(
    OLD.extend({ fee: z.number(), lines: z.array(z.object({ flat })) }),
    ADDS,
  ).check();
  for (const source of ['the input', 'the signal "data"', 'the result of "price"'])
    expect(warnings[0]?.reason).toContain(`"lines[].flat" in ${source}, "fee" in ${source}`);
  expect(warnings[0]?.reason).not.toContain('4B');
});

test('a schema that now reorders a list adds no field to its items, and a check says why', async () => {
  const code: Code = async ({ lines }, run) => (await run.waitFor('go'), lines);
  const sent = { lines: [{ sku: 'b', isGift: true }, { sku: 'a' }] };
  const line = z.object({ sku: z.string() });
  const { define, finish } = await begin(code, sent, z.object({ lines: z.array(line) }));
  const lines = z
    .array(line.extend({ isGift: z.boolean().optional() }))
    .transform((list) => list.toReversed());
  const { warnings } = await define(z.object({ lines }), ADDS).check();
  expect(warnings[0]?.reason).toMatch(/"lines\[\].isGift".*could not be told apart/);
  define(z.object({ lines }), ADDS).work();
  expect(await finish()).toEqual([{ sku: 'b' }, { sku: 'a' }]);
});
