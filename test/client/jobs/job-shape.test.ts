import { type } from 'arktype';
import * as v from 'valibot';
import { expect, expectTypeOf, test } from 'vitest';
import { z } from 'zod';
import { defineJob } from '../../../src/client/jobs/define-job.ts';
import { field } from '../../../src/core/machine/framework/field.ts';
import type { StandardSchema } from '../../../src/lib/codec/standard-schema.ts';
import { fromTypedJson, toTypedJson } from '../../../src/lib/codec/typed-json.ts';
import { off, open } from './fixture.ts';

interface Invoice {
  readonly price: number;
  readonly due: Date;
  readonly extra: unknown;
}

const SCHEMAS: Readonly<Record<string, StandardSchema<Invoice>>> = {
  zod: z.object({ price: z.number(), due: z.date(), extra: z.unknown() }),
  valibot: v.object({ price: v.number(), due: v.date(), extra: v.unknown() }),
  arktype: type({ price: 'number', due: 'Date', extra: 'unknown' }),
};

function write(fields: StandardSchema, value: unknown): () => string {
  return () => defineJob('x', { fields }).input.write(value);
}

test.each(Object.entries(SCHEMAS))('a schema of %s carries fractions, dates and JSON', async (_, schema) => {
  const job = open().job(defineJob('bill', { fields: schema, result: schema }));
  job.work((invoice) => ({ ...invoice, price: invoice.price * 2 }), off);
  const invoice = { price: 9.75, due: new Date(17), extra: { list: [1, null, { base64: 'aGk=' }] } };
  expect(await job.result(await job.send(invoice))).toEqual({ ...invoice, price: 19.5 });
  await expect(job.send({ ...invoice, due: 'soon' as never })).rejects.toMatchObject({
    code: 'BAD_REQUEST',
    message: expect.stringMatching(/^the job "bill" is invalid: due: .*date/i),
  });
});

test("a schema's defaults and transformations apply once, and show in the types", async () => {
  const schema = z.object({
    words: z.string().transform((text) => text.split(' ')),
    n: z.number().default(1),
  });
  const job = open().job(defineJob('split', { fields: schema, result: z.number().transform(String) }));
  job.work((input) => {
    expectTypeOf(input).toEqualTypeOf<{ words: string[]; n: number }>();
    return input.words.length + input.n;
  }, off);
  const result = await job.result(await job.send({ words: 'a b' }));
  expectTypeOf(result).toEqualTypeOf<string>();
  expect(result).toBe('3');
});

test('a payload that the worker could not read is refused by the sender', () => {
  const circular: unknown[] = [];
  circular.push(circular);
  const asynchronous = z.string().refine(() => Promise.resolve(true));
  expect(write(z.instanceof(URL), new URL('http://127.0.0.1'))).toThrow(/is invalid/);
  expect(write(z.unknown(), circular)).toThrow(/cannot be stored as JSON/);
  expect(write(asynchronous, '')).toThrow(/asynchronous/);
  expect(() => defineJob('x', { fields: { to: z.string() as never } })).toThrow(/single field "to"/);
});

test.each([
  undefined,
  null,
  { at: new Date(5), big: 2n ** 70n, bytes: new Uint8Array([1, 2]), far: -Infinity },
  new Map([[new Date(1), new Set([1n])]]),
  { $date: 'a field' },
  { $bigint: new Date(3), other: undefined },
  { $object: { $set: [] } },
])('typed JSON preserves %o', (value) => {
  expect(fromTypedJson(toTypedJson(value))).toEqual(value);
});

test('a field may be named base64, also beside bytes', () => {
  const base64 = field.text({ max: 9 });
  const alone = defineJob('x', { fields: { base64 } }).input;
  expect(alone.read(alone.write({ base64: 'aGk=' }))).toEqual({ base64: 'aGk=' });
  const files = field.list(field.object({ base64 }), { max: 9 });
  const nested = defineJob('x', { fields: { files, raw: field.bytes({ max: 9 }) } }).input;
  const value = { files: [{ base64: 'aGk=' }], raw: new Uint8Array([104, 105]) };
  expect(nested.write(value)).toBe('{"files":[{"base64":"aGk="}],"raw":{"base64":"aGk="}}');
  expect(nested.read(nested.write(value))).toEqual(value);
});

test('a job with a Standard Schema is refused if its input lacks the field of its limit', async () => {
  const store = open();
  const fields = z.object({ tenant: z.string().optional(), region: z.string().default('eu') });
  const limitedBy = (by: string) => store.job(defineJob(by, { fields, limit: { by, concurrency: 1 } }));
  await expect(limitedBy('tennant').send({ tenant: 'ann' })).rejects.toThrow(
    '"tennant", but its input has no',
  );
  await expect(limitedBy('tenant').send({})).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  for (let at = 0; at < 2; at++) {
    await limitedBy('tenant').send({ tenant: undefined });
    await limitedBy('region').send({});
  }
  for (let at = 0; at < 2; at++)
    for (const name of ['tenant', 'region']) await store.queue(name).receive({ waitMs: 0 });
  expect(await store.queue('tenant').counts()).toMatchObject({ received: 2 });
  expect(await store.queue('region').counts()).toMatchObject({ received: 1 });
});
