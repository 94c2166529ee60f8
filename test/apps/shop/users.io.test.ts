import { afterAll, beforeAll, expect, test } from 'vitest';
import { serveShop } from '../../../src/apps/shop/serve-shop.ts';
import { until } from '../../support/until.ts';
import { type Reply, SERVICE_KEY, TestShop } from './shop-fixture.ts';

let shop: TestShop;

beforeAll(async () => {
  shop = await TestShop.start();
});

afterAll(async () => {
  expect(shop.bugs).toEqual([]);
  await shop[Symbol.asyncDispose]();
});

test('a user can register, log in by name or email, change the account, and delete it', async () => {
  const registered = await shop.request('POST /v1/users', {
    body: {
      name: 'Ada',
      email: '  Ada@Example.org ',
      password: 'länges pässwörd',
      displayName: 'Ада Лавлейс 👩‍💻',
    },
  });
  expect(registered).toMatchObject({
    status: 201,
    body: { name: 'Ada', email: 'ada@example.org', displayName: 'Ада Лавлейс 👩‍💻', role: 'customer' },
  });
  expect(registered.headers.get('location')).toBe(`/v1/users/${registered.body.id}`);
  for (const name of ['ada', 'ADA@example.org', ' ada@example.org '])
    expect(
      await shop.request('POST /v1/sessions', { body: { name, password: 'länges pässwörd' } }),
    ).toMatchObject({
      status: 201,
      body: { user: { name: 'Ada' }, session: { current: true } },
    });
  const login = { body: { name: 'ada', password: 'länges pässwörd' }, headers: { accept: 'text/plain' } };
  const { text, headers } = await shop.request('POST /v1/sessions', login);
  expect(headers.get('content-type')).toBe('text/plain; charset=utf-8');
  expect(text).toMatch(/^[\w-]{43}\n$/);
  const token = text.trim();
  const changed = await shop.request('PATCH /v1/users/me', { token, body: { displayName: 'Ada L.' } });
  expect(changed).toMatchObject({ status: 200, body: { displayName: 'Ada L.' } });
  expect(await shop.request('GET /v1/users/me', { token })).toMatchObject({
    body: { displayName: 'Ada L.' },
  });
  expect(await shop.request('DELETE /v1/users/me', { token })).toMatchObject({ status: 204, text: '' });
  expect(await shop.request('GET /v1/users/me', { token })).toMatchObject({ status: 401 });
});

test('a login succeeds even if the request carries an expired token', async () => {
  const { token } = await shop.user('john');
  await shop.request('DELETE /v1/sessions/current', { token });
  const body = { name: 'john', password: 'password of john' };
  expect(await shop.request('POST /v1/sessions', { token, body })).toMatchObject({ status: 201 });
});

test('a non-Latin user name is rejected with advice, and all invalid fields are reported at once', async () => {
  const body = { name: 'Ада', email: 'ada', password: '', age: 36 };
  const { status, body: problem } = await shop.request('POST /v1/users', { body });
  expect(status).toBe(400);
  expect(problem.errors).toEqual(
    expect.arrayContaining([
      expect.objectContaining({
        in: 'body',
        pointer: '/name',
        detail: expect.stringContaining('displayName'),
      }),
      expect.objectContaining({ in: 'body', pointer: '/email' }),
      { in: 'body', pointer: '/password', detail: expect.stringContaining('at least 12') },
      {
        in: 'body',
        pointer: '/age',
        detail: expect.stringMatching(/^is not a known field \(accepted: .*email/),
      },
    ]),
  );
  expect(problem.errors).toHaveLength(4);
});

test('an email address with umlauts logs its user in, in any case or Unicode form', async () => {
  const email = 'Jürgen@münchen.example';
  const registered = await shop.request('POST /v1/users', {
    body: { name: 'juergen', email, password: 'a long password' },
  });
  expect(registered).toMatchObject({ status: 201, body: { email: 'jürgen@xn--mnchen-3ya.example' } });
  for (const name of [email.normalize('NFD'), email.toUpperCase(), 'jürgen@xn--mnchen-3ya.example'])
    expect(
      await shop.request('POST /v1/sessions', { body: { name, password: 'a long password' } }),
    ).toMatchObject({
      status: 201,
    });
});

test('a user name or email address that is taken is reported', async () => {
  await shop.user('grace');
  const body = { name: 'GRACE', email: 'other@example.org', password: 'a long password' };
  expect(await shop.request('POST /v1/users', { body })).toMatchObject({
    status: 409,
    body: { code: 'name-taken' },
  });
  const other = { ...body, name: 'other', email: 'Grace@example.org' };
  expect(await shop.request('POST /v1/users', { body: other })).toMatchObject({
    body: { code: 'email-taken' },
  });
});

test('a wrong password, a missing token and a shortened token get 401', async () => {
  const { token } = await shop.user('linus');
  const login = { name: 'linus', password: 'wrong' };
  expect(await shop.request('POST /v1/sessions', { body: login })).toMatchObject({
    status: 401,
    body: { code: 'login-failed' },
  });
  for (const wrong of [
    undefined,
    token.slice(1),
    `${token}x`,
    token.toLowerCase(),
    'x',
    SERVICE_KEY.slice(1),
  ]) {
    const reply = await shop.request('GET /v1/users/me', { token: wrong });
    expect(reply).toMatchObject({ status: 401, body: { code: 'login-needed' } });
    expect(reply.headers.get('www-authenticate')).toBe('Bearer');
  }
  // A request with an invalid token is rejected, not treated as anonymous.
  expect(await shop.request('GET /v1/products', { token: token.slice(1) })).toMatchObject({ status: 401 });
});

test('a revoked session is rejected immediately, and soon by other servers too', async () => {
  const other = await serveShop({ client: shop.client, signals: false, noticeMs: 1 });
  const { token } = await shop.user('alan');
  const fetchUser = (url: string): Promise<Response> =>
    fetch(`${url}/v1/users/me`, { headers: { authorization: `Bearer ${token}` } });
  expect((await fetchUser(other.url)).status).toBe(200);
  expect((await fetchUser(other.url)).status).toBe(200);
  const { body } = await shop.request('GET /v1/sessions', { token });
  expect(body.items).toHaveLength(1);
  expect(await shop.request('DELETE /v1/sessions/current', { token })).toMatchObject({ status: 204 });
  expect(await shop.request('GET /v1/sessions', { token })).toMatchObject({ status: 401 });
  await until('the end of the session elsewhere', async () => (await fetchUser(other.url)).status === 401);
  await other.close();
});

test("a new password revokes the user's other sessions, but not the current one", async () => {
  const { token } = await shop.user('edsger');
  const login = { name: 'edsger', password: 'password of edsger' };
  const second = await shop.request('POST /v1/sessions', { body: { ...login, label: 'phone' } });
  const password = 'a new password';
  expect(await shop.request('PATCH /v1/users/me', { token, body: { password } })).toMatchObject({
    status: 400,
  });
  const body = { password, currentPassword: login.password };
  expect(await shop.request('PATCH /v1/users/me', { token, body })).toMatchObject({
    status: 200,
  });
  expect(await shop.request('GET /v1/users/me', { token })).toMatchObject({ status: 200 });
  expect(await shop.request('GET /v1/users/me', { token: second.body.token })).toMatchObject({ status: 401 });
});

test('only admins can change roles and other users', async () => {
  const [customer, staff, admin] = [
    await shop.user('barbara'),
    await shop.user('donald', 'staff'),
    await shop.user('frances', 'admin'),
  ];
  const path = `/v1/users/${customer.id}`;
  const promotion = { role: 'staff' };
  for (const { token } of [customer, staff]) {
    expect(await shop.request(`PATCH ${path}`, { token, body: promotion })).toMatchObject({ status: 403 });
    expect(await shop.request('PATCH /v1/users/me', { token, body: { role: 'admin' } })).toMatchObject({
      status: 403,
    });
    expect(await shop.request(`DELETE ${path}`, { token })).toMatchObject({ status: 403 });
  }
  expect(await shop.request(`GET /v1/users/${staff.id}`, { token: customer.token })).toMatchObject({
    status: 404,
  });
  expect(await shop.request(`GET ${path}`, { token: staff.token })).toMatchObject({
    body: { name: 'barbara' },
  });
  const found = await shop.request('GET /v1/users?name=BARBARA@example.org', { token: staff.token });
  expect(found.body.items).toMatchObject([{ id: customer.id }]);
  expect(await shop.request(`PATCH ${path}`, { token: admin.token, body: promotion })).toMatchObject({
    status: 200,
    body: { role: 'staff' },
  });
  expect(await shop.request(`GET /v1/users/${staff.id}`, { token: customer.token })).toMatchObject({
    status: 200,
  });
  expect(await shop.request(`DELETE ${path}`, { token: admin.token })).toMatchObject({ status: 204 });
  expect(await shop.request(`GET ${path}`, { token: admin.token })).toMatchObject({ status: 404 });
});

test('staff can issue a single-use password reset token, but never for admins', async () => {
  const [customer, staff, admin] = [
    await shop.user('tony'),
    await shop.user('niklaus', 'staff'),
    await shop.user('margaret', 'admin'),
  ];
  const resets = `POST /v1/users/${customer.id}/password-resets`;
  expect(await shop.request(resets, { token: customer.token })).toMatchObject({ status: 403 });
  const wanted = `POST /v1/users/${admin.id}/password-resets`;
  expect(await shop.request(wanted, { token: staff.token })).toMatchObject({ status: 403 });
  const { body } = await shop.request(resets, { token: staff.token });
  const reset = { body: { token: body.token, password: 'now remembered' } };
  expect(await shop.request('POST /v1/password-resets', reset)).toMatchObject({ status: 204 });
  expect(await shop.request('POST /v1/password-resets', reset)).toMatchObject({
    status: 404,
    body: { code: 'unknown-token' },
  });
  expect(await shop.request('GET /v1/users/me', { token: customer.token })).toMatchObject({ status: 401 });
  const login = { body: { name: 'tony', password: 'now remembered' } };
  expect(await shop.request('POST /v1/sessions', login)).toMatchObject({ status: 201 });
});

test('a change with a stale ETag is rejected', async () => {
  const { token } = await shop.user('ken');
  const { headers } = await shop.request('GET /v1/users/me', { token });
  const match = { 'if-match': headers.get('etag') ?? '' };
  const change = { token, headers: match, body: { displayName: 'Ken' } };
  expect(await shop.request('PATCH /v1/users/me', change)).toMatchObject({ status: 200 });
  expect(await shop.request('PATCH /v1/users/me', change)).toMatchObject({
    status: 412,
    body: { code: 'changed' },
  });
  const any = { ...change, headers: { 'if-match': '*' } };
  expect(await shop.request('PATCH /v1/users/me', any)).toMatchObject({ status: 200 });
  expect(await shop.request('DELETE /v1/users/me', { token, headers: match })).toMatchObject({ status: 412 });
  const admin = await shop.user('dmr', 'admin');
  const { body: ken, headers: now } = await shop.request('GET /v1/users/me', { token });
  const remove = (tag: string | null): Promise<Reply> =>
    shop.request(`DELETE /v1/users/${ken.id}`, { token: admin.token, headers: { 'if-match': tag ?? '' } });
  expect(await remove(headers.get('etag'))).toMatchObject({ status: 412 });
  expect(await remove(now.get('etag'))).toMatchObject({ status: 204 });
});

test('a repeated registration shows the account only with its password', async () => {
  const headers = { 'idempotency-key': 'signup' };
  const register = (password: string): Promise<Reply> =>
    shop.request('POST /v1/users', {
      body: { name: 'twice', email: 'twice@example.org', password },
      headers,
    });
  const { body } = await register('my own password');
  expect(await register('a guessed password')).toMatchObject({ status: 422, body: { code: 'key-reused' } });
  expect(await register('my own password')).toMatchObject({ status: 201, body });
});

test('a password policy covers every route that sets a password or an own address, but no login', async () => {
  await using strict = await TestShop.start({
    policy: { minPasswordLength: 20 },
  });
  const { id, token } = await strict.user('ada', 'admin');
  const other = await strict.user('bob');
  const send = async (what: string, body: object): Promise<string | number> => {
    const reply = await strict.request(what, { token, body });
    return reply.body.detail ?? reply.status;
  };
  const [email, password] = ['new@example.org', 'p'.repeat(20)];
  for (const [what, fields] of Object.entries({
    'POST /v1/users': { name: 'new', email },
    'POST /v1/password-resets': { token },
    'PATCH /v1/users/me': {},
    [`PATCH /v1/users/${other.id}`]: {},
  }))
    expect(await send(what, { ...fields, password: password.slice(1) })).toContain('at least 20');
  for (const what of ['PATCH /v1/users/me', `PATCH /v1/users/${id}`])
    for (const change of [{ email }, { password }]) {
      expect(await send(what, change)).toBe('currentPassword is missing');
      expect(await send(what, { ...change, currentPassword: 'guess' })).toBe('currentPassword is wrong');
    }
  expect(await send('PATCH /v1/users/me', { displayName: 'Ada', email: 'ada@example.org' })).toBe(200);
  expect(await send(`PATCH /v1/users/${other.id}`, { email })).toBe(200);
  expect(await send('PATCH /v1/users/me', { password, currentPassword: 'password of ada' })).toBe(200);
});
