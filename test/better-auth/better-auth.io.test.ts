import { betterAuth, type BetterAuthOptions } from 'better-auth';
import type { Where } from 'better-auth/adapters';
import { admin, emailOTP, organization } from 'better-auth/plugins';
import * as fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { kvorumAdapter } from '../../src/better-auth/better-auth.ts';
import { parsePermissionText } from '../../src/client/auth/permission-text.ts';
import { connect } from '../../src/client/client.ts';
import { GuardedCluster, tokenOf } from '../node/guarded-cluster.ts';
import { InProcessCluster } from '../node/in-process-cluster.ts';
import { captureWarnings } from '../support/capture-output.ts';
import { cases } from '../support/cases.ts';

const cluster = await InProcessCluster.start(1);
const client = connect(cluster.address(1));
afterAll(async () => {
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

const BASE = {
  baseURL: 'http://127.0.0.1',
  secret: 'a secret of at least thirty-two characters',
  logger: { disabled: true },
  emailAndPassword: {
    enabled: true,
    // The default hash takes a tenth of a second.
    password: {
      hash: (password: string) => Promise.resolve(password),
      verify: ({ hash, password }: { hash: string; password: string }) => Promise.resolve(hash === password),
    },
  },
} satisfies BetterAuthOptions;
const ANN = { name: 'Ann', email: 'ann@example.com', password: 'a long password' };

function authOf<const Options extends BetterAuthOptions>(prefix: string, options: Options) {
  return betterAuth({ ...BASE, ...options, database: kvorumAdapter(client, { prefix: `${prefix}.` }) });
}

const count = async (name: string) => (await client.collections.open(name)).count();
const cookiesOf = ({ headers }: Response) =>
  new Headers({
    cookie: headers
      .getSetCookie()
      .map((each) => each.split(';')[0])
      .join('; '),
  });
const post = (path: string, body: object) =>
  new Request(`${BASE.baseURL}/api/auth/${path}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'x-forwarded-for': '192.0.2.1' },
    body: JSON.stringify(body),
  });

/** Opens an adapter for the given models alone. */
function adapterOf(prefix: string, schema: object, options: BetterAuthOptions = {}) {
  return kvorumAdapter(client, { prefix: `${prefix}.` })({
    ...options,
    plugins: [{ id: 'test', schema } as never],
  });
}

test('concurrent sign-ups with one address on an empty store give one user, one mail and duplicate errors', async () => {
  const mails: string[] = [];
  const options = {
    session: { cookieCache: { enabled: true } },
    emailVerification: {
      sendOnSignUp: true,
      sendVerificationEmail: ({ user }: { user: { id: string } }) =>
        Promise.resolve(void mails.push(user.id)),
    },
  };
  const instances = [authOf('race', options), authOf('race', options)];
  const responses = await Promise.all(
    instances.flatMap((auth) => [1, 2, 3, 4].map(() => auth.handler(post('sign-up/email', ANN)))),
  );
  const losers = responses.filter(({ ok }) => !ok);
  expect(
    await Promise.all(
      losers.map(async (each) => [each.status, ((await each.json()) as { code: string }).code]),
    ),
  ).toEqual(Array.from({ length: 7 }, () => [422, 'USER_ALREADY_EXISTS_USE_ANOTHER_EMAIL']));
  expect(await Promise.all(['user', 'account', 'session'].map((name) => count(`race.${name}`)))).toEqual([
    1, 1, 1,
  ]);
  expect(mails).toHaveLength(1);
  expect(losers.flatMap(({ headers }) => headers.getSetCookie())).toEqual([]);
  expect(await count('race._claim')).toBe(0);
});

test('concurrent sign-ups with different addresses all succeed, with distinct serial IDs', async () => {
  const auth = authOf('serial', { advanced: { database: { generateId: 'serial' } } });
  const signUps = Array.from({ length: 10 }, (_, n) =>
    auth.api.signUpEmail({ body: { ...ANN, email: `${n}@example.com` } }),
  );
  const ids = (await Promise.all(signUps)).map(({ user }) => Number(user.id));
  expect(ids.sort((one, other) => one - other)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
  expect(await (await auth.$context).internalAdapter.findUserById('abc')).toBeNull();
});

test('sign-up, sign-in, OAuth, verification, rate limits and organizations read no whole collection', async () => {
  const warnings = captureWarnings();
  const codes: string[] = [];
  const sendVerificationOTP = ({ otp }: { otp: string }) => Promise.resolve(void codes.push(otp));
  const auth = authOf('large', {
    plugins: [organization(), admin(), emailOTP({ sendVerificationOTP })],
    rateLimit: { enabled: true, storage: 'database' },
  });
  const { adapter, internalAdapter, tables } = await auth.$context;
  for (const model of Object.keys(tables)) {
    await adapter.count({ model });
    const future = { expiresAt: new Date('2100-01-01'), lastRequest: 9e12 };
    const rows = Array.from({ length: 1_100 }, (_, n) => ({ id: `!${n}`, ...future }));
    await (await client.collections.open(`large.${model}`)).insertMany(rows);
  }
  const { user } = await auth.api.signUpEmail({ body: ANN });
  const headers = cookiesOf(await auth.handler(post('sign-in/email', ANN)));
  expect((await auth.api.getSession({ headers }))?.user.id).toBe(user.id);
  await auth.api.createOrganization({ headers, body: { name: 'Acme', slug: 'acme' } });
  await auth.api.createInvitation({ headers, body: { email: 'bob@example.com', role: 'member' } });
  expect((await auth.api.getFullOrganization({ headers }))?.invitations).toHaveLength(1);
  await auth.api.sendVerificationOTP({ body: { email: ANN.email, type: 'email-verification' } });
  await auth.api.verifyEmailOTP({ body: { email: ANN.email, otp: codes[0] ?? '' } });
  expect(await internalAdapter.findVerificationValue('none')).toBeNull();
  const account = [
    { field: 'providerId', value: 'credential' },
    { field: 'accountId', value: user.id },
  ];
  expect(await adapter.count({ model: 'account', where: account })).toBe(1);
  await internalAdapter.deleteUser(user.id);
  expect(await count('large.member')).toBe(1_100);
  expect(warnings).toEqual([]);

  await adapter.findOne({ model: 'user', where: [{ field: 'name', value: 'Ann' }] });
  await expect.poll(() => warnings.join()).toContain('searches all of large.user by name (eq)');
});

test('permission for its collections is enough, and an after hook finds the committed user', async () => {
  const app = (['read', 'write'] as const).map((may) => parsePermissionText(may, 'collection:auth.*'));
  await using guarded = await GuardedCluster.start(1, { app });
  await using own = connect(guarded.cluster.address(1), { token: tokenOf('app') });
  const counts: number[] = [];
  const after = async () => void counts.push(await (await own.collections.open('auth.user')).count());
  const advanced = { database: { generateId: 'serial' } } as const;
  const auth = betterAuth({
    ...BASE,
    advanced,
    database: kvorumAdapter(own),
    databaseHooks: { user: { create: { after } } },
  });
  await auth.api.signUpEmail({ body: ANN });
  expect(counts).toEqual([1]);
});

test('better-auth recognizes a duplicate, also within a transaction', async () => {
  const { isUniqueViolation } = await import('@better-auth/core/db/internal');
  const adapter = adapterOf('twice', {});
  const create = (on: Pick<typeof adapter, 'create'>) =>
    on.create({ model: 'user', data: ANN }).catch((error: unknown) => error);
  await create(adapter);
  for (const error of [await create(adapter), await adapter.transaction(create)]) {
    expect(error).toMatchObject({ code: 'DUPLICATE', message: expect.stringContaining('the unique index') });
    expect(isUniqueViolation(error)).toBe(true);
  }
});

const five = <Result>(call: () => Promise<Result>) => Promise.all([1, 2, 3, 4, 5].map(call));

test('one of several concurrent consumers gets a record, and no increment is lost', async () => {
  const adapter = adapterOf('once', { code: { fields: { uses: { type: 'number' } } } });
  const { id } = await adapter.create<{ uses: number }, { id: string }>({ model: 'code', data: { uses: 0 } });
  const selection = { model: 'code', where: [{ field: 'id', value: id }] };
  await five(() => adapter.incrementOne({ ...selection, increment: { uses: 1 } }));
  expect((await five(() => adapter.consumeOne(selection))).filter(Boolean)).toEqual([{ id, uses: 5 }]);
});

const child = (onDelete: string) => ({
  fields: {
    userId: { type: 'string', fieldName: 'user_id', references: { model: 'user', field: 'id', onDelete } },
  },
});

test('a deletion cascades, sets null or is refused as its references declare', async () => {
  const schema = { note: child('cascade'), post: child('set null'), invoice: child('restrict') };
  const adapter = adapterOf('keys', schema, { user: { modelName: 'people' } });
  const { id } = await adapter.create<typeof ANN, { id: string }>({ model: 'user', data: ANN });
  for (const model of Object.keys(schema)) await adapter.create({ model, data: { userId: id } });
  const remove = () => adapter.delete({ model: 'user', where: [{ field: 'id', value: id }] });
  await expect(remove()).rejects.toThrow('invoice.user_id still refers to this people');
  expect(await count('keys.note')).toBe(1);
  await adapter.deleteMany({ model: 'invoice', where: [] });
  await remove();
  expect(await count('keys.note')).toBe(0);
  expect(await adapter.findMany({ model: 'post' })).toMatchObject([{ userId: null }]);
});

test.each([4_096, 5_000])(
  'a sign-up with an address of %i bytes is refused, without a session',
  async (bytes) => {
    const auth = authOf(`long${bytes}`, { session: { cookieCache: { enabled: true } } });
    const email = ANN.email.padStart(bytes, 'a');
    const response = await auth.handler(post('sign-up/email', { ...ANN, email }));
    expect([response.status, response.headers.getSetCookie()]).toEqual([422, []]);
    expect(await count(`long${bytes}.user`)).toBe(0);
  },
);

test('a condition that is missing or that no row can satisfy selects nothing', async () => {
  const adapter = adapterOf('none', {});
  await adapter.create({ model: 'user', data: ANN });
  await adapter.delete({ model: 'user', where: [] });
  expect(await adapter.consumeOne({ model: 'user', where: [] })).toBeNull();
  for (const field of ['id', 'email', 'image'])
    for (const value of [
      undefined,
      '',
      'x'.repeat(4_096),
      'x'.repeat(5_000),
      '\0'.repeat(3_000),
      '\uD800',
      Number.NaN,
      { anyOf: [ANN.email] },
      [ANN.email],
    ])
      expect(await adapter.deleteMany({ model: 'user', where: [{ field, value } as Where] })).toBe(0);
  expect(await count('none.user')).toBe(1);
});

test('an index finds every text that it has accepted', async () => {
  const adapter = adapterOf('text', { item: { fields: { slug: { type: 'string', unique: true } } } });
  for (const slug of ['team-\uD83D', 'x'.repeat(4_094), '\0'.repeat(2_047), '\uFEFFé']) {
    await adapter.create({ model: 'item', data: { slug } });
    expect(await adapter.findOne({ model: 'item', where: [{ field: 'slug', value: slug }] })).toMatchObject({
      slug,
    });
  }
});

test('JSON is stored as a value and replaced as a whole, and a date may be given as text', async () => {
  const adapter = adapterOf('json', {
    item: { fields: { data: { type: 'json', index: true }, at: { type: 'date' } } },
  });
  const where = [{ field: 'at', operator: 'gt', value: '2020-01-01' } as const];
  await adapter.create({ model: 'item', data: { data: { a: [] }, at: new Date() } });
  await adapter.update({ model: 'item', where, update: { data: { b: [1] } } });
  const { documents } = await (await client.collections.open('json.item')).query('id');
  expect(documents.map((each) => each['data'])).toEqual([{ b: [1] }]);
});

test('more expired records than fit into a transaction are deleted', async () => {
  const adapter = adapterOf('expired', {});
  await adapter.count({ model: 'verification' });
  const rows = Array.from({ length: 7_000 }, (_, n) => ({ id: `${n}`, expiresAt: new Date(n) }));
  await (await client.collections.open('expired.verification')).insertMany(rows);
  const where = [{ field: 'expiresAt', operator: 'lt', value: new Date(6_990) } as const];
  expect(await adapter.deleteMany({ model: 'verification', where })).toBe(6_990);
});

test('pages of a long list have no gaps, also if they are too large for one query', async () => {
  const adapter = adapterOf('pages', { item: { fields: { a: { type: 'number', index: true } } } });
  await adapter.count({ model: 'item' });
  const rows = Array.from({ length: 1_400 }, (_, n) => ({ id: `${n}`, a: n % 40 }));
  await (await client.collections.open('pages.item')).insertMany(rows);
  const where = [{ field: 'a', operator: 'in', value: rows.slice(0, 40).map(({ a }) => a) } as const];
  const pages = await Promise.all(
    [0, 1_100].map((offset) =>
      adapter.findMany<{ id: string }>({ model: 'item', where, offset, limit: 1_100 }),
    ),
  );
  expect(new Set(pages.flat().map(({ id }) => id)).size).toBe(rows.length);
});

const holds = (row: Record<string, number | null | undefined>) => (each: Where) => {
  const [have, want] = [row[each.field] ?? Number.NaN, each.value as number];
  const eq = Object.is(have, want ?? Number.NaN);
  const isIn = [want].flat().includes(have);
  const results = { eq, ne: !eq, lt: have < want, lte: have <= want, gt: have > want, gte: have >= want };
  return { ...results, in: isIn, not_in: !isIn }[each.operator as 'eq'];
};

test('any conditions select the rows that a model selects, whichever index serves them', async () => {
  const number = { type: 'number', required: false };
  const fields = { a: { ...number, index: true }, b: number, c: number };
  const adapter = adapterOf('model', { item: { fields, indexes: [{ fields: ['b', 'c'] }] } });
  const stored = [undefined, null, 1, 2];
  const rows = stored.flatMap((a) => stored.flatMap((b) => stored.map((c) => ({ a, b, c }))));
  for (const [id, row] of rows.entries())
    await adapter.create({ model: 'item', data: { id: `${id}`, ...row }, forceAllowId: true });
  const field = fc.constantFrom('a', 'b', 'c');
  const connector = fc.constantFrom('AND', 'AND', 'AND', 'OR');
  const list = fc.array(fc.nat(50), { maxLength: 80, size: 'max' });
  const condition = fc.oneof(
    fc.record({ field, connector, operator: fc.constantFrom('eq', 'eq', 'ne'), value: fc.option(fc.nat(2)) }),
    fc.record({ field, connector, operator: fc.constantFrom('lt', 'lte', 'gt', 'gte'), value: fc.nat(2) }),
    fc.record({ field, connector, operator: fc.constantFrom('in', 'not_in'), value: list }),
  );
  const property = fc.property(
    fc.array(condition, { maxLength: 3 }),
    fc.boolean(),
    fc.integer({ min: 1, max: 40 }),
    async (where, isInside, offset) => {
      const [all = [], some = []] = ['AND', 'OR'].map((name) =>
        where.filter((each) => each.connector === name),
      );
      const expected = rows.flatMap((row, id) =>
        all.every(holds(row)) && (some.length === 0 || some.some(holds(row))) ? [id] : [],
      );
      const find = async (on: Pick<typeof adapter, 'findMany'>) => [
        ...(await on.findMany<{ id: string }>({ model: 'item', where, limit: offset })),
        ...(await on.findMany<{ id: string }>({ model: 'item', where, offset })),
      ];
      const found = await (isInside ? adapter.transaction(find) : find(adapter));
      expect(found.map(({ id }) => Number(id)).sort((one, other) => one - other)).toEqual(expected);
    },
  );
  await fc.assert(property, { numRuns: cases(900) });
});
