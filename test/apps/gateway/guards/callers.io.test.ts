import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { SignJWT, UnsecuredJWT } from 'jose';
import { expect, test, afterAll, vi } from 'vitest';
import { IssuerKeys } from '../../../../src/apps/gateway/guards/issuer-keys.ts';
import { DAY_MS } from '../../../../src/lib/base/time-units.ts';
import { issueCertificate } from '../../../../src/lib/x509/issue-certificate.ts';
import { CA } from '../../../lib/tls/certificate-files.ts';
import { StoppedClock } from '../../../support/stopped-clock.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { bearer, startGate, type TestGate } from './guard-fixture.ts';
import { AUDIENCE, TestIssuer } from './test-issuer.ts';

const KEY = 'a-key-of-thirty-two-characters-or-more';

async function logIn({ client }: TestGate): Promise<{ readonly token: string; readonly userId: number }> {
  const { users } = client.shop;
  await users.register({ name: 'ada', email: 'ada@example.org', password: 'p' });
  const started = await users.startSession({ name: 'ada', password: 'p' });
  return { token: started?.token ?? '', userId: started?.user.userId ?? 0 };
}

afterAll(() => void vi.unstubAllEnvs());

test('a shop session authenticates its user until it is revoked', async () => {
  const gate = await startGate({ auth: ['session'] });
  // A session from 1970 would not be served from the cache.
  gate.cluster.wallMs = Date.now;
  const { token, userId } = await logIn(gate);
  const { status, body } = await gate.ask(bearer(token));
  expect([status, body.identity]).toMatchObject([200, { kind: 'user', id: String(userId) }]);
  expect(body.identity.roles).toEqual(['customer']);
  await gate.client.shop.users.endSessions(userId);
  await expect.poll(async () => (await gate.ask(bearer(token))).status).toBe(401);
});

test('a request without a valid token gets a response that says how to authenticate', async () => {
  const gate = await startGate({ auth: ['session'] });
  const none = await gate.ask();
  expect([none.status, none.headers.get('www-authenticate')]).toEqual([401, 'Bearer']);
  expect(none.body.problem.code).toBe('login-needed');
  for (const authorization of ['Bearer', 'Bearer  ', 'Basic abc', `Bearer ${'x'.repeat(43)}`, 'Bearer é'])
    expect((await gate.ask({ authorization })).status).toBe(401);
});

test('a request with a session gets 503 while the store cannot confirm the session', async () => {
  const gate = await startGate({ auth: ['session'] });
  const { token } = await logIn(gate);
  gate.route = { ...gate.route, timeoutMs: 500 };
  gate.cluster.fault = () => 'NO_LEADER';
  const { status, headers, body } = await gate.ask(bearer(token));
  expect([status, headers.get('retry-after'), body.problem.code]).toEqual([503, '1', 'unavailable']);
  // Unauthenticated callers learn nothing about the store.
  expect(body.problem.detail).toBe('the token cannot be verified now');
});

test("a consumer's API key is configured by its hash or by an environment variable", async () => {
  vi.stubEnv('TEST_CONSUMER_KEY', KEY);
  // Variables from files that were saved on Windows contain a byte order mark and a CR.
  vi.stubEnv('\ufeffTEST_MARKED_KEY', `\ufeff${KEY}4\r`);
  vi.stubEnv('TEST_LATIN_KEY', `${KEY}\ufffd`);
  const sha256 = createHash('sha256').update(`${KEY}2`).digest('hex');
  const consumers = {
    billing: { key: 'env:TEST_CONSUMER_KEY', roles: ['staff'] },
    reports: { key: `sha256:${sha256}` },
    windows: { key: 'env:TEST_MARKED_KEY' },
    latin: { key: 'env:TEST_LATIN_KEY' },
    lost: { key: 'env:TEST_NO_SUCH_KEY' },
    plain: { key: KEY },
  };
  const gate = await startGate({ auth: ['key'] }, { consumers });
  const billing = { kind: 'consumer', id: 'billing', roles: ['staff'] };
  expect((await gate.ask(bearer(KEY))).body.identity).toEqual(billing);
  expect((await gate.ask({ 'x-api-key': KEY })).body.identity).toEqual(billing);
  expect((await gate.ask(bearer(`${KEY}2`))).body.identity.id).toBe('reports');
  expect((await gate.ask(bearer(`${KEY}4`))).body.identity.id).toBe('windows');
  for (const key of [`${KEY}3`, sha256, `sha256:${sha256}`, 'undefined', '', 'env:TEST_CONSUMER_KEY'])
    expect((await gate.ask({ 'x-api-key': key })).status).toBe(401);
  expect(gate.problems).toEqual([
    'consumer latin cannot authenticate: TEST_LATIN_KEY is not UTF-8',
    'consumer lost cannot authenticate: TEST_NO_SUCH_KEY is not set in the environment of this gateway',
    'consumer plain cannot authenticate: its key must be `env:NAME` or `sha256:HEX`',
  ]);
});

test('a token from an issuer needs a valid signature, audience, issuer and time', async () => {
  const issuer = await TestIssuer.start();
  const gate = await startGate({ auth: ['staff-login'] }, { issuers: { 'staff-login': issuer.settings } });
  const good = await issuer.token({ roles: ['staff'], scope: 'orders:read' });
  const { status, body } = await gate.ask(bearer(good));
  expect([status, body.identity]).toEqual([
    200,
    { kind: 'token', id: 'ada', roles: ['staff'], issuer: 'staff-login' },
  ]);
  const nowS = Math.floor(Date.now() / 1_000);
  const claims = [
    { aud: 'other' },
    { aud: [] },
    { iss: `${issuer.url}/other` },
    { exp: nowS - 60 },
    { exp: undefined },
    { nbf: nowS + 60 },
    { sub: undefined },
    { sub: '' },
  ];
  for (const wrong of claims)
    expect([wrong, (await gate.ask(bearer(await issuer.token(wrong)))).status]).toEqual([wrong, 401]);
  const [head, payload, signature = ''] = good.split('.');
  const changed = `${head}.${payload}.${signature.startsWith('A') ? 'B' : 'A'}${signature.slice(1)}`;
  for (const token of [changed, `${head}.${payload}.`, `${head}.${payload}`, 'a.b.c', `..`])
    expect([token, (await gate.ask(bearer(token))).status]).toEqual([token, 401]);
});

test('a token that is unsigned, or signed with a shared key, is rejected', async () => {
  const issuer = await TestIssuer.start();
  const gate = await startGate({ auth: ['login'] }, { issuers: { login: issuer.settings } });
  const claims = { iss: issuer.url, aud: AUDIENCE, sub: 'ada', exp: Math.floor(Date.now() / 1_000) + 60 };
  const publicKeys = new Uint8Array(await (await fetch(issuer.keysUrl)).arrayBuffer());
  const shared = new SignJWT(claims).setProtectedHeader({ alg: 'HS256', kid: 'first' });
  expect((await gate.ask(bearer(new UnsecuredJWT(claims).encode()))).status).toBe(401);
  expect((await gate.ask(bearer(await shared.sign(publicKeys)))).status).toBe(401);
});

test("an issuer's new key is fetched, but unknown keys do not each cause a fetch", async () => {
  const issuer = await TestIssuer.start();
  const gate = await startGate({ auth: ['login'] }, { issuers: { login: issuer.settings } });
  using _ = StoppedClock.ofServers();
  const other = await TestIssuer.start();
  await other.addKey('unknown');
  const unknown = await other.token({ iss: issuer.url }, 'unknown');
  for (let request = 0; request < 20; request++) expect((await gate.ask(bearer(unknown))).status).toBe(401);
  expect(issuer.reads).toBe(1);
  await issuer.addKey('second');
  const token = await issuer.token({}, 'second');
  expect([(await gate.ask(bearer(token))).status, issuer.reads]).toEqual([200, 2]);
  for (let key = 0; key < 20; key++) {
    await other.addKey(`unknown-${key}`);
    const made = await other.token({ iss: issuer.url }, `unknown-${key}`);
    expect((await gate.ask(bearer(made))).status).toBe(401);
  }
  expect(issuer.reads).toBeLessThan(15);
});

test('a few seconds of clock skew between the issuer and the gateway are tolerated', async () => {
  const issuer = await TestIssuer.start();
  const gate = await startGate({ auth: ['login'] }, { issuers: { login: issuer.settings } });
  const nowS = Math.floor(Date.now() / 1_000);
  expect((await gate.ask(bearer(await issuer.token({ nbf: nowS + 20, iat: nowS + 20 })))).status).toBe(200);
  expect((await gate.ask(bearer(await issuer.token({ exp: nowS - 5 })))).status).toBe(200);
});

test('a token that is not an access token is rejected', async () => {
  const issuer = await TestIssuer.start();
  const gate = await startGate({ auth: ['login'] }, { issuers: { login: issuer.settings } });
  const statusOf = async (typ: string | undefined, claims = {}): Promise<number> =>
    (await gate.ask(bearer(await issuer.token(claims, 'first', typ)))).status;
  for (const typ of [undefined, 'JWT', 'at+jwt', 'application/at+jwt', 'AT+JWT'])
    expect([typ, await statusOf(typ)]).toEqual([typ, 200]);
  for (const typ of ['logout+jwt', 'application/secevent+jwt', 'dpop+jwt', 'Refresh'])
    expect([typ, await statusOf(typ)]).toEqual([typ, 401]);
  expect([await statusOf('JWT', { typ: 'Bearer' }), await statusOf('JWT', { typ: 'Logout' })]).toEqual([
    200, 401,
  ]);
});

test("if an issuer's keys have no ids, each key is tried", async () => {
  const issuer = await TestIssuer.start();
  issuer.omitsKeyIds = true;
  await issuer.addKey('second');
  const gate = await startGate({ auth: ['login'] }, { issuers: { login: issuer.settings } });
  const unknownIssuer = await TestIssuer.start();
  unknownIssuer.omitsKeyIds = true;
  const tokens = [
    await issuer.token(),
    await issuer.token({}, 'second'),
    await issuer.token({ aud: 'other' }, 'second'),
    await unknownIssuer.token({ iss: issuer.url }),
  ];
  const replies = await Promise.all(tokens.map((token) => gate.ask(bearer(token))));
  expect(replies.map(({ status, body }) => [status, body.problem?.detail])).toEqual([
    [200, undefined],
    [200, undefined],
    [401, 'the token is not valid: its `aud` claim is invalid'],
    [401, 'the token is not valid: its signature is invalid'],
  ]);
});

test('a new key is fetched even if it reuses the id of the previous key', async () => {
  const issuer = await TestIssuer.start();
  const gate = await startGate({ auth: ['login'] }, { issuers: { login: issuer.settings } });
  expect((await gate.ask(bearer(await issuer.token()))).status).toBe(200);
  await issuer.startAgain();
  expect([(await gate.ask(bearer(await issuer.token()))).status, issuer.reads]).toEqual([200, 2]);
});

test("the log says why an issuer's tokens fail, and the response names the token's issuer", async () => {
  const issuer = await TestIssuer.start();
  const login = { ...issuer.settings, issuer: `${issuer.url}/` };
  const gate = await startGate({ auth: ['login'] }, { issuers: { login } });
  const other = await gate.ask(bearer(await issuer.token()));
  expect([other.status, other.body.problem.detail]).toEqual([
    401,
    `the token is from \`${issuer.url}\`, which is not an issuer for this route`,
  ]);
  const token = bearer(await issuer.token({ iss: login.issuer }));
  expect([(await gate.ask(token)).status, (await gate.ask(token)).status]).toEqual([503, 503]);
  const discoveryUrl = `${issuer.url}/.well-known/openid-configuration`;
  expect(gate.problems).toEqual([
    `issuer login: the keys of ${login.issuer} cannot be read: ${discoveryUrl} belongs to the issuer ${issuer.url}, not ${login.issuer}`,
  ]);
});

test('while an issuer is unreachable, only tokens with a cached key are accepted', async () => {
  const issuer = await TestIssuer.start();
  const settings = { issuers: { login: issuer.settings } };
  const [known, late] = [
    await startGate({ auth: ['login'] }, settings),
    await startGate({ auth: ['login'] }),
  ];
  expect((await known.ask(bearer(await issuer.token()))).status).toBe(200);
  issuer.isUnavailable = true;
  // A new configuration with the same issuer retains the cached keys.
  known.settings = structuredClone(settings);
  expect((await known.ask(bearer(await issuer.token()))).status).toBe(200);
  late.settings = settings;
  const { status, body } = await late.ask(bearer(await issuer.token()));
  expect([status, body.problem.code]).toEqual([503, 'unavailable']);
});

test('a route can accept sessions, tokens and keys at the same time', async () => {
  const issuer = await TestIssuer.start();
  const consumers = { billing: { key: `sha256:${createHash('sha256').update(KEY).digest('hex')}` } };
  const settings = { issuers: { login: issuer.settings }, consumers };
  const gate = await startGate({ auth: ['session', 'login', 'key'] }, settings);
  const { token } = await logIn(gate);
  const tokens = [token, await issuer.token(), KEY];
  const replies = await Promise.all(tokens.map((each) => gate.ask(bearer(each))));
  expect(replies.map(({ body }) => body.identity.kind)).toEqual(['user', 'token', 'consumer']);
});

test('an issuer may use a private CA, and claim names may contain dots', async () => {
  const issuer = await TestIssuer.start(issueCertificate(CA, { hosts: ['127.0.0.1'] }));
  const login = { ...issuer.settings, rolesClaim: 'resource_access.shop.example.org.roles' };
  const gate = await startGate({ auth: ['login'], roles: ['staff'] }, { issuers: { login } });
  const claims = { resource_access: { 'shop.example.org': { roles: ['staff'] } } };
  const ask = async (): Promise<number> => (await gate.ask(bearer(await issuer.token(claims)))).status;
  expect([await ask(), gate.problems]).toEqual([
    503,
    [expect.stringContaining("set the issuer's `ca` to the CA of its certificate")],
  ]);
  const ca = `${temporaryDirectory()}/ca.pem`;
  writeFileSync(ca, CA.cert);
  gate.settings = { issuers: { login: { ...login, ca } } };
  expect(await ask()).toBe(200);
});

test('a caller also needs the roles and scopes of the route', async () => {
  const issuer = await TestIssuer.start();
  const login = { ...issuer.settings, rolesClaim: 'realm_access.roles' };
  const permissions = { roles: ['staff', 'admin'], scopes: ['orders:read', 'orders:write'] };
  const gate = await startGate({ auth: ['login'], ...permissions }, { issuers: { login } });
  const ask = async (roles: readonly string[], scope: string): Promise<unknown> => {
    const token = await issuer.token({ realm_access: { roles }, scope });
    const { status, headers } = await gate.ask(bearer(token));
    return [status, headers.get('www-authenticate')];
  };
  expect(await ask(['staff'], 'orders:read orders:write')).toEqual([200, null]);
  expect(await ask(['customer'], 'orders:read orders:write')).toEqual([403, null]);
  expect(await ask(['staff'], 'orders:read')).toEqual([
    403,
    'Bearer error="insufficient_scope", scope="orders:read orders:write"',
  ]);
  gate.route = { ...gate.route, guards: { ...gate.route.guards, auth: [] } };
  expect((await gate.ask()).status).toBe(401);
});

test('scopes without an issuer refuse sessions and API keys', async () => {
  const consumers = { billing: { key: `sha256:${createHash('sha256').update(KEY).digest('hex')}` } };
  const gate = await startGate({ auth: ['session', 'key'], scopes: ['admin'] }, { consumers });
  const { token } = await logIn(gate);
  expect([(await gate.ask(bearer(token))).status, (await gate.ask(bearer(KEY))).status]).toEqual([403, 403]);
  gate.route = { ...gate.route, guards: { ...gate.route.guards, auth: ['session', 'key', 'company'] } };
  expect([(await gate.ask(bearer(token))).status, (await gate.ask(bearer(KEY))).status]).toEqual([200, 200]);
});

test('a withdrawn key admits nobody after an idle day, and a known one survives an outage of its issuer', async () => {
  const issuer = await TestIssuer.start();
  await issuer.addKey('withdrawn');
  using clock = StoppedClock.ofServers();
  const keys = new IssuerKeys(issuer.settings, () => undefined, DAY_MS);
  const has = (kid: string) =>
    keys.find({ alg: 'ES256', kid }, { payload: '', signature: '' }).then(Boolean, () => false);
  expect(await has('withdrawn')).toBe(true);
  await issuer.startAgain();
  clock.advance(DAY_MS);
  expect(await Promise.all(['withdrawn', 'withdrawn'].map(has))).toEqual([false, false]);
  issuer.isUnavailable = true;
  clock.advance(DAY_MS);
  expect(await has('first')).toBe(true);
});
