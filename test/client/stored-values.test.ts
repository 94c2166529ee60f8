import { expect, expectTypeOf, test } from 'vitest';
import { z } from 'zod';
import { defineCollection } from '../../src/client/collection/define-collection.ts';
import { defineJob } from '../../src/client/jobs/define-job.ts';
import { serialize } from '../../src/client/jobs/job-shape.ts';
import { type Stored, warnIfChanged } from '../../src/client/stored-values.ts';
import type { WorkflowRun } from '../../src/client/workflows/workflow-run.ts';
import { field } from '../../src/core/machine/framework/field.ts';
import type { StoreError } from '../../src/lib/base/errors.ts';
import { captureWarnings } from '../support/capture-output.ts';
import { open } from './collection/fixture.ts';

const file = z.object({ id: z.string(), data: z.instanceof(Buffer), note: z.string().optional() });

test('a schema that requires a Buffer gets one, in documents and in jobs', async () => {
  const t = open().collection(defineCollection('files', { schema: file, key: 'id' }));
  const given = { id: 'f', data: Buffer.from('abc') };
  await t.insert(given);
  await t.upsert({ ...given, note: 'one' });
  const { input } = defineJob('files', { fields: file });
  const read = [await t.update('f', { note: 'two' }), await t.get('f'), input.read(input.write(given))];
  expect(read.map((each) => each?.data.toString())).toEqual(['abc', 'abc', 'abc']);
});

test.each([
  [{ a: [1, new Error('lost')] }, 'has at a.1 an instance of Error'],
  [{ b: new ArrayBuffer(1) }, 'has at b an instance of ArrayBuffer'],
  [{ c: new Map([['k', new Float32Array(1)]]) }, 'has at c.0.1 an instance of Float32Array'],
  [{ d: [1, undefined] }, 'has at d.1 undefined'],
  [{ e: () => 1 }, 'has at e a function'],
  [Buffer.from('a'), 'is an instance of Buffer'],
])('a value that is not read back as it is causes one warning with its path (%#)', async (value, text) => {
  const warnings = captureWarnings();
  serialize(
    'the value',
    { at: new Date(), bytes: new Uint8Array(1), set: new Set([1n]), none: undefined },
    warnIfChanged,
  );
  serialize('the results of calls that return nothing', [undefined, undefined], warnIfChanged);
  for (const step of [1, 2]) serialize(`the step ${step}`, value, warnIfChanged);
  await expect
    .poll(() => warnings)
    .toMatchObject([{ code: 'KVORUM_VALUE_CHANGED', message: expect.stringContaining(text) }]);
});

test('the type of a stored value is that of what is read back', () => {
  type Json = string | readonly Json[] | { readonly [name: string]: Json };
  type Plain = { at: Date; items: { id: number; pair: [string, bigint] }[]; note?: string };
  expectTypeOf<Stored<Plain>>().toEqualTypeOf<Plain>();
  expectTypeOf<Stored<Json>>().toExtend<Json>();
  expectTypeOf<
    Stored<{
      data: Buffer;
      url: URL;
      at: Temporal.Instant;
      price: { cents: number; toJSON(): string };
      run(): void;
    }>
  >().toEqualTypeOf<{
    data: Uint8Array;
    url: URL;
    at: Temporal.Instant;
    price: { toJSON(): string };
  }>();
  expectTypeOf<keyof Stored<Error & { code: string }>>().toEqualTypeOf<'code'>();
  expectTypeOf<Stored<ArrayBuffer>>().toEqualTypeOf<object>();
});

type PlainResult = { error: { name: string; message: string; stack?: string }; names: [string, ...string[]] };
const genericStep = <Result>(
  run: WorkflowRun,
  value: Result,
  undo: (result: Result) => void,
): Promise<Result> => run.step('a', () => value, { undo: (result) => undo(result) });
const plainStep = (run: WorkflowRun, value: PlainResult) => run.step('a', (_step) => value);
const changedStep = (run: WorkflowRun) => run.step('a', async (_step) => Buffer.from('a'));

test('a step changes the type of its result only if storing does', () => {
  expectTypeOf(genericStep<PlainResult>).returns.resolves.toEqualTypeOf<PlainResult>();
  expectTypeOf(plainStep).returns.resolves.toEqualTypeOf<PlainResult>();
  expectTypeOf(changedStep).returns.resolves.toEqualTypeOf<Uint8Array>();
});

test.each([
  z.object({ id: z.string(), a: z.number(), b: z.number() }),
  { id: field.text({ max: 9 }), a: field.integer(), b: field.integer() },
])('a validation error has all issues of the schema (%#)', async (schema) => {
  const t = open().collection(defineCollection('pairs', { schema, key: 'id' }));
  await t.insert({ id: 'p', a: 1, b: 2 });
  const invalid = { id: 'p', a: 'x', b: 'y' } as never;
  for (const write of [() => t.insert(invalid), () => t.update('p', invalid)]) {
    const { issues = [] } = (await write().catch((error: unknown) => error)) as StoreError;
    expect(issues.map(({ path }) => path)).toEqual([['a'], ['b']]);
  }
});
