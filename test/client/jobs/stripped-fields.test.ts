import { scope, type } from 'arktype';
import * as v from 'valibot';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { z as z3 } from 'zod/v3';
import { defineJob, defineWorkflow } from '../../../src/index.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { until } from '../../support/until.ts';

const MAIL = z.object({ to: z.string(), dryRun: z.boolean().default(false) });
const MISSPELT = { to: 'all', dry_run: true };
const PAYMENT = z.discriminatedUnion('by', [
  z.object({ by: z.literal('card'), number: z.string() }),
  z.object({ by: z.literal('bank'), iban: z.string() }),
]);

const TREE: z.ZodType = z.lazy(() => z.object({ kids: z.array(TREE).optional() }));
const ARKTYPE_TREE = scope({ tree: { '+': 'delete', 'kids?': 'tree[]' } }).export().tree;

class Mail {
  readonly to = 'all';
}

async function send(fields: object, input: unknown): Promise<void> {
  await using client = memoryStore({ time: 'virtual' });
  await client.job(defineJob('mail', { fields: fields as z.ZodType })).send(input);
}

test.each([
  ['dry_run', MAIL, MISSPELT],
  ['dry_run', MAIL.transform(({ to }) => to), MISSPELT],
  ['mails.1.dry_run', z.object({ mails: z.array(MAIL) }), { mails: [{ to: 'ann' }, MISSPELT] }],
  ['ann.dry_run', z.record(z.string(), MAIL), { ann: MISSPELT }],
  ['iban', PAYMENT, { by: 'card', number: '4', iban: 'DE' }],
  ['dry_run', v.object({ to: v.string() }), MISSPELT],
  ['dry_run', type({ '+': 'delete', to: 'string' }), MISSPELT],
  ['to', z.object({}), new Mail()],
  ['dryRun', z.union([z.object({ to: z.string() }), MAIL]), { to: 'all', dryRun: true }],
  ['dry_run', z.unknown().pipe(MAIL), MISSPELT],
  [
    'dry_run',
    z3
      .unknown()
      .refine(Boolean)
      .pipe(z3.object({ to: z3.string() })),
    MISSPELT,
  ],
  ['kids.0.kids.0.kid', TREE, { kids: [{ kids: [{ kid: 1 }] }] }],
  ['kids.0.kids.0.kid', ARKTYPE_TREE, { kids: [{ kids: [{ kid: 1 }] }] }],
  ['1.dry_run', type(['string', { '+': 'delete', to: 'string' }]), ['first', MISSPELT]],
  ['dry_run', type({ '+': 'delete', to: 'string' }).or('string'), MISSPELT],
  ['1', v.tuple([v.string()]), ['first', 'second']],
])('send refuses %s, which its schema would strip', async (path, fields, input) => {
  await expect(send(fields, input)).rejects.toMatchObject({
    code: 'BAD_REQUEST',
    message: expect.stringContaining(`: ${path} is not a field`),
    advice: expect.stringMatching(/z\.looseObject.*drop fields on purpose/),
  });
});

test.each([
  ['a loose object', z.looseObject({ to: z.string() }), MISSPELT],
  ['a transformation', MAIL.transform(({ to }) => ({ recipient: to })), { to: 'all', dryRun: true }],
  ['a transformed union', PAYMENT.transform(({ by }) => ({ by })), { by: 'card', number: '4' }],
  [
    'a preprocessor',
    z.preprocess((old) => ({ to: (old as { email: string }).email }), MAIL),
    { email: 'all' },
  ],
  ['a record that renames its keys', z.record(z.string().toLowerCase(), z.number()), { A: 1 }],
  [
    'a preprocessor that keeps the field which it has read',
    z.preprocess((old: typeof MISSPELT) => ({ ...old, dryRun: old.dry_run }), MAIL),
    MISSPELT,
  ],
  ['a field that a morph of arktype receives', type({ to: 'string' }).pipe(Object.keys), MISSPELT],
  ['an undefined field', MAIL, { to: 'all', other: undefined }],
  ['a loose object of valibot', v.looseObject({}), MISSPELT],
  ['an object of arktype', type({ to: 'string' }), MISSPELT],
  ['an instance of a class', MAIL, new Mail()],
])('send accepts %s', async (_, fields, input) => {
  await expect(send(fields, input)).resolves.toBeUndefined();
});

test('an instance with a getter is refused, since that would not be stored', async () => {
  class Rehearsal extends Mail {
    get dryRun(): boolean {
      return true;
    }
  }
  await expect(send(MAIL, new Rehearsal())).rejects.toThrow('is an instance of Rehearsal');
});

test('start and signal refuse such a field, and a worker ignores it in input and results', async () => {
  await using client = memoryStore();
  const define = (input: z.ZodType) =>
    defineWorkflow('flow', { input, signals: { go: input }, result: MAIL });
  const strict = client.workflow(define(MAIL));
  const loose = client.workflow(define(z.looseObject({})));
  await expect(strict.start(MISSPELT)).rejects.toThrow('dry_run is not a field');
  const id = await loose.start(MISSPELT);
  await expect(strict.signal(id, 'go', MISSPELT)).rejects.toThrow('dry_run is not a field');
  await loose.signal(id, 'go', MISSPELT);
  await using _ = strict.work(async (_input, run) => ({
    ...MISSPELT,
    ...((await run.waitFor('go')) as object),
  }));
  expect(await strict.result(id)).toEqual({ to: 'all', dryRun: false });
});

const defineWaiting = (input: z.ZodType) => defineWorkflow('flow', { input, signals: { go: true } });

test.each(['child', 'restart'])(
  'a new %s with such a field is dead-lettered, and a recorded one replays',
  async (call) => {
    await using client = memoryStore();
    const work = (input: z.ZodType) =>
      client.workflow(defineWaiting(input)).work(async (given, run) => {
        if ((given as { to: string }).to !== 'first') return undefined;
        const next =
          call === 'child' ? run.child('next', defineWaiting(input), MISSPELT) : run.restart(MISSPELT);
        await run.waitFor('go');
        return next;
      });
    const flow = client.workflow(defineWaiting(MAIL));
    const older = work(z.looseObject({}));
    const begun = await flow.start({ to: 'first' });
    await until('the wait', async () => (await flow.getRun(begun))?.state === 'delayed');
    await older.close();
    await using _ = work(MAIL);
    await flow.signal(begun, 'go');
    await expect(flow.result(begun)).resolves.toBeUndefined();
    const warnings = captureWarnings();
    await expect(flow.result(await flow.start({ to: 'first' }))).rejects.toThrow('dry_run is not a field');
    await until('the warning', () => warnings.length > 0);
  },
);
