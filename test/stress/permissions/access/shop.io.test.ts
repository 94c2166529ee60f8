import { createHash, randomBytes } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import type { EventFeed } from '../../../../src/apps/shop/event-feed.ts';
import { shopRoutes } from '../../../../src/apps/shop/routes/shop-routes.ts';
import { serveShop } from '../../../../src/apps/shop/serve-shop.ts';
import { expectAccepted, type ShopDependencies } from '../../../../src/apps/shop/shop-dependencies.ts';
import { SHOP_SERVICES } from '../../../../src/apps/shop/shop-services.ts';
import { keysText, publicKeyOf } from '../../../../src/client/auth/signing-keys.ts';
import type { Client } from '../../../../src/client/client.ts';
import type { Role, User } from '../../../../src/core/machine/features/shop/shop-types.ts';
import { PUBLIC_KEYS_STORE_KEY } from '../../../../src/lib/base/gateway-store-keys.ts';
import { signCallerHeaders } from '../../../../src/service/caller.ts';
import { cheapHash, SERVICE_KEY } from '../../../apps/shop/shop-fixture.ts';
import { StoppedClock } from '../../../support/stopped-clock.ts';
import { until } from '../../../support/until.ts';
import { accessTo, type App, type AppAccess, checkApp, startFilled } from './app-states.ts';
import { bearer, type Caller, type Callers } from './callers.ts';
import type { DisturbedCluster } from './disturbed-cluster.ts';
import { isAuthenticated, LATE_MARKER, MARKER, type Sample, type StatusRule } from './matrix.ts';
import { OpenRequest } from './open-request.ts';
import { appStates } from './server-states.ts';

interface ShopCaller extends Caller {
  /** The roles of a gateway's consumer. */
  readonly roles?: readonly string[];
  /** Whether the consumer is signed with another secret than the gateway's. */
  readonly isForged?: boolean;
}

/** Who may send a sample besides the valid caller, who is an admin and owns the orders. */
const ENTITLED = {
  everyone: /^$/,
  users: /customer|staff member|demoted/,
  staff: /staff|service key/,
  nobody: /^$/,
};

type Ids = Partial<Record<'user' | 'product' | 'cart' | 'order', number>>;
type Request = readonly [entitled: keyof typeof ENTITLED, body?: object];

const PASSWORD = 'a long password';
const GATEWAY_KEY = { id: 'gateway', madeMs: 0, secret: randomBytes(32) };
const HEARTBEAT = /(^|\n\n)id: \d+\n\n/;
const amount = { amountMinor: 100, currency: 'EUR' };

/** A request for each route. A name in braces selects one of the `Ids`. */
const REQUESTS: Readonly<Record<string, Request>> = {
  'GET /v1/orders/{order}': ['staff'],
  'GET /v1/orders': ['staff'],
  'GET /v1/events?after=0': ['staff'],
  'POST /v1/orders': ['staff', { userId: '{user}' }],
  'POST /v1/orders/cart': ['staff', { userId: '{user}' }],
  'PUT /v1/orders/{order}/meta': ['staff', { meta: { gift: true } }],
  'DELETE /v1/orders/{cart}/lines/{sku}': ['staff'],
  'PUT /v1/orders/{cart}/lines/{sku}': ['staff', { quantity: 2 }],
  'POST /v1/orders/{cart}/checkout': ['staff', {}],
  'POST /v1/orders/{cart}/cancel': ['staff'],
  'PATCH /v1/orders/{order}': ['staff', { address: { city: 'Oslo' } }],
  'POST /v1/orders/{order}/payments': [
    'staff',
    { provider: 'card', reference: '1', state: 'captured', amount },
  ],
  'POST /v1/orders/{order}/confirm': ['staff'],
  'POST /v1/orders/{order}/receipt': ['nobody'],
  'POST /v1/orders/{order}/refunds': ['staff', { amount, pending: true }],
  'PATCH /v1/orders/{order}/refunds/{refund}': ['staff', { state: 'done' }],
  'POST /v1/orders/{order}/write-off': ['staff', {}],
  'GET /v1/products': ['everyone'],
  'GET /v1/products/{product}': ['everyone'],
  'POST /v1/products': ['staff', { name: 'Cup', price: amount, stock: 1 }],
  'PATCH /v1/products/{product}': ['staff', { active: false }],
  'POST /v1/products/{product}/stock': ['staff', { change: 1 }],
  'DELETE /v1/products/{product}': ['staff'],
  // These three reach their handlers, and change nothing.
  'POST /v1/users': ['everyone', { name: 'valid', email: 'new@example.org', password: PASSWORD }],
  'POST /v1/sessions': ['everyone', { name: 'valid', password: 'a wrong password' }],
  'POST /v1/password-resets': ['everyone', { token: 'unknown', password: PASSWORD }],
  'GET /v1/users?name=private': ['staff'],
  'GET /v1/users/{user}': ['staff'],
  'PUT /v1/users/{user}/meta': ['staff', { meta: { tier: 1 } }],
  'POST /v1/users/{user}/password-resets': ['nobody'],
  'PATCH /v1/users/{user}': ['nobody', { displayName: 'new' }],
  'DELETE /v1/users/{user}': ['nobody'],
  'GET /v1/users/me': ['users'],
  'PATCH /v1/users/me': ['nobody', { role: 'admin' }],
  'GET /v1/sessions': ['users'],
  'DELETE /v1/sessions/{session}': ['users'],
  'DELETE /v1/sessions/current': ['users'],
  'DELETE /v1/users/me': ['users'],
};
/** The lists that every authenticated caller may request, and that hide the records of others. */
const FILTERED = /^GET \/v1\/(orders$|events)/;

/** The records that belong to one user. For other users, they do not exist. */
const OWNED = /^(GET|PATCH) \/v1\/orders\/\{order\}$|\{cart\}|receipt|^GET \/v1\/users\/\{user\}/;

const STATUSES: StatusRule = ([{ name: line }, caller]) => {
  if (ENTITLED.staff.test(caller.name)) return [403];
  if (!isAuthenticated(caller)) return [401];
  if (OWNED.test(line)) return [404];
  const isListOfKey = line === 'GET /v1/orders' && caller.name.includes('key');
  return [FILTERED.test(line) && !isListOfKey ? 200 : 403];
};

async function addUser(admin: Client, name: string, role: Role, entitled: Caller['entitled'] = 'formerly') {
  const command = {
    kind: 'register-user',
    name: name.replaceAll(' ', '-'),
    email: `${name.replaceAll(' ', '-')}@example.org`,
  };
  const { result, index } = await admin
    .machine('shop')
    .command({ ...command, passwordHash: cheapHash(PASSWORD) });
  const { userId } = (result as { readonly user: User }).user;
  await admin.shop.users.update(userId, { role });
  const token = randomBytes(32).toString('base64url');
  const tokenHash = createHash('sha256').update(token).digest();
  const logIn = () =>
    admin.machine('shop').command({ kind: 'start-session', userId, tokenHash, passwordIndex: index });
  await logIn();
  return { name, entitled, token, userId, logIn };
}

async function createShopCallers(admin: Client, valid: Caller): Promise<Callers> {
  const all: ShopCaller[] = [
    { name: 'anonymous', entitled: 'never' },
    { name: 'empty token', entitled: 'never', token: '' },
    { name: 'unknown token', entitled: 'never', token: 'x'.repeat(43) },
    { name: 'service key', entitled: 'never', token: SERVICE_KEY },
    { name: 'staff key', entitled: 'never', roles: ['staff'] },
    { name: 'neighbour key', entitled: 'never', roles: [] },
    {
      name: 'neighbour key with similar roles',
      entitled: 'never',
      roles: ['staf', 'Staff', 'administrator'],
    },
    await addUser(admin, 'neighbour customer', 'customer', 'never'),
    await addUser(admin, 'neighbour staff member', 'staff', 'never'),
    valid,
  ];
  const impostors: ShopCaller[] = [
    { name: 'impostor with a forged consumer', entitled: 'never', roles: ['admin'], isForged: true },
    { name: "impostor with a user's name", entitled: 'never', token: valid.name },
    {
      name: "impostor with a session's hash",
      entitled: 'never',
      token: createHash('sha256').update(valid.token!).digest('base64url'),
    },
    { name: "impostor with a key's beginning", entitled: 'never', token: SERVICE_KEY.slice(0, -1) },
  ];
  const ends = {
    demoted: { kind: 'update-user', role: 'customer' },
    deleted: { kind: 'delete-user' },
    'new-password': { kind: 'update-user', passwordHash: cheapHash('another password') },
    revoked: { kind: 'end-sessions' },
  };
  const commands: object[] = [];
  for (const timing of ['unused', 'used'])
    for (const [end, command] of Object.entries(ends)) {
      const user = await addUser(admin, `${timing}-${end}`, 'admin');
      all.push(user);
      commands.push({ ...command, userId: user.userId });
    }
  const endAccess = async (): Promise<void> => {
    for (const command of commands) await admin.machine('shop').command(command);
  };
  return { all, impostors, endAccess };
}

async function serve({ connect, token, timeoutMs }: AppAccess) {
  const client = connect({ token });
  const logged: unknown[] = [];
  const limits = { storeMs: timeoutMs, heartbeatMs: 100 };
  const server = await serveShop({
    client,
    limits,
    serviceKey: SERVICE_KEY,
    signals: false,
    noticeMs: 1,
    onBug: (error) => expect.soft(error).toBeUndefined(),
    onDenied: (error) => logged.push(error),
  });
  onTestFinished(() => server.close());
  const open = (caller: ShopCaller, line: string, body?: unknown): OpenRequest => {
    const [method = '', url = ''] = line.split(' ');
    const { name: id, roles, isForged = false } = caller;
    const signed =
      roles &&
      signCallerHeaders(
        { ...GATEWAY_KEY, ...(isForged && { secret: randomBytes(32) }) },
        { kind: 'consumer', id, roles },
        { method, url },
      );
    const key = /(payments|refunds|cancel)$/.test(url) && { 'idempotency-key': url };
    return new OpenRequest(server.url, line, { headers: { ...bearer(caller), ...signed, ...key } }, body);
  };
  return { client, logged, open };
}

async function addRecords(admin: Client, userId: number): Promise<Required<Ids>> {
  const { users, products, orders } = admin.shop;
  const other = await addUser(admin, 'private', 'staff');
  await users.update(other.userId, { displayName: MARKER });
  const { product } = expectAccepted(
    await products.add({ name: 'Mug', sku: 'mug', priceMinor: 100, stock: 9 }),
  );
  const lines = [{ sku: 'mug', quantity: 1 }];
  const { order } = expectAccepted(await orders.place({ userId, lines, address: { city: MARKER } }));
  const { order: cart } = expectAccepted(await orders.openCart(userId, lines));
  return { user: other.userId, product: product.productId, order: order.orderId, cart: cart.orderId };
}

async function prepare({ admin }: DisturbedCluster): Promise<App> {
  await admin.kv.put(PUBLIC_KEYS_STORE_KEY, keysText([publicKeyOf(GATEWAY_KEY)]));
  const valid = await addUser(admin, 'valid', 'admin', 'always');
  const ids = await addRecords(admin, valid.userId);
  const values: Record<string, unknown> = { ...ids, sku: 'mug', session: 1, refund: 1 };
  const fill = (text: string) => text.replaceAll(/"?\{(\w+)\}"?/g, (_, name: string) => String(values[name]));
  const start: App['start'] = async (access) => {
    const { open } = await serve(access);
    const samples = Object.entries(REQUESTS).map(([name, [entitled, body]]): Sample => ({
      name,
      open: entitled === 'everyone' ? 'visitors browse, register and log in' : undefined,
      async send(caller) {
        const request = open(caller, fill(name), body && JSON.parse(fill(JSON.stringify(body))));
        // A stream is silent while the store is unavailable.
        const timer = setTimeout(request.close, name.includes('events') ? access.timeoutMs : 2 ** 30);
        const { isSuccess, status, text } = await request.finish(HEARTBEAT);
        clearTimeout(timer);
        if (isSuccess && name.endsWith('/refunds')) values['refund'] = JSON.parse(text).refunds[0].id;
        if (isSuccess && name.endsWith('/current')) await valid.logIn();
        const isHandled = isSuccess || /name-taken|login-failed|unknown-token/.test(text);
        return {
          isServed: FILTERED.test(name) ? text.includes(MARKER) : isHandled,
          status: status === 0 ? 503 : status,
          text,
        };
      },
    }));
    return { samples, waits: { events: (caller) => open(caller, 'GET /v1/events').follow(HEARTBEAT) } };
  };
  return {
    callers: await createShopCallers(admin, valid),
    start,
    writeLate: () => admin.shop.orders.changeAddress(ids.order, { city: LATE_MARKER }),
    statusesOf: STATUSES,
    isEntitled: ([sample, caller]) => ENTITLED[REQUESTS[sample.name]![0]].test(caller.name),
  };
}

function patternOf(line: string): string {
  return line.replaceAll(/\{\w+\}|\?.*/g, '');
}

test('every route of the shop has a sample', () => {
  const routes = shopRoutes(
    SHOP_SERVICES,
    { client: { shop: {} }, gates: {} } as ShopDependencies,
    {} as EventFeed,
  );
  expect(Object.keys(REQUESTS).map(patternOf).toSorted()).toEqual(
    routes.map(({ method, path }) => patternOf(`${method} ${path}`)).toSorted(),
  );
});

test.each(appStates('shop'))('the shop admits no refused caller: %s', (state) => checkApp(state, prepare));

/** Starts a shop with an admin, whom `demote` turns into a customer. */
async function startWithAdmin() {
  const cluster = await startFilled();
  const { admin } = cluster;
  const access = await accessTo(cluster);
  await cluster.enableAuth();
  const shop = await serve(access);
  const ada = await addUser(admin, 'ada', 'admin');
  const findUsers = () => shop.open(ada, 'GET /v1/users?name=ada').finish();
  const demote = async (): Promise<void> => {
    await admin.shop.users.update(ada.userId, { role: 'customer' });
    await until('the demotion', async () => (await findUsers()).status === 403);
  };
  return { ...shop, admin, ada, demote, findUsers };
}

test('a page of events is filtered by the role that its reader has after the read', async () => {
  const { admin, client, open, ada, demote } = await startWithAdmin();
  await addRecords(admin, (await addUser(admin, 'bob', 'customer')).userId);
  const read = client.shop.events.bind(client.shop);
  client.shop.events = ((...given: Parameters<typeof read>) => {
    client.shop.events = read;
    return demote().then(() => read(...given));
  }) as typeof read;
  const { text } = await open(ada, 'GET /v1/events?after=0').finish(HEARTBEAT);
  expect(text).toContain('Mug');
  expect(text).not.toContain(MARKER);
});

test('a request whose body arrives after a demotion is refused, however soon', async () => {
  const { client, open, ada, demote } = await startWithAdmin();
  const { users } = client.shop;
  const read = users.session.bind(users);
  using _ = StoppedClock.ofServers();
  let isAdmitted = false;
  users.session = (...given) => read(...given).finally(() => (isAdmitted = true));
  const body = until('the admission', () => isAdmitted)
    .then(demote)
    .then(() => ({ role: 'admin' }));
  expect((await open(ada, 'PATCH /v1/users/me', body).finish()).status).toBe(403);
});

test('staff get no reset token for a customer who is promoted during the request', async () => {
  const { admin, client, open } = await startWithAdmin();
  const { userId } = await addUser(admin, 'bob', 'customer');
  client.shop.users.issueReset = async (...given) => {
    await admin.shop.users.update(userId, { role: 'admin' });
    return admin.shop.users.issueReset(...given);
  };
  const request = open(await addUser(admin, 'eve', 'staff'), `POST /v1/users/${userId}/password-resets`);
  expect((await request.finish()).status).toBe(403);
});

test('a shop that may no longer watch sessions trusts no cached one, and logs the permission', async () => {
  const { admin, open, ada, findUsers, logged } = await startWithAdmin();
  const stream = open(ada, 'GET /v1/events');
  await stream.follow(HEARTBEAT);
  await admin.auth.addRole('weak', { roles: ['service'], read: ['shop:users'] });
  await admin.auth.updateUser('server', { roles: ['weak'] });
  await stream.finish();
  expect(String(logged)).toContain('shop:');
  const { status, text } = await findUsers();
  expect([status, JSON.parse(text)]).toMatchObject([503, { code: 'unavailable', retryable: true }]);
});
