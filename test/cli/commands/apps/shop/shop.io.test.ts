import { expect, test } from 'vitest';
import { setUp } from '../../../../client/fixture.ts';
import { runAtTerminal } from '../../../at-terminal.ts';
import { run } from '../../../run-cli.ts';

test('a user can register and log in without passing the password as an argument', async () => {
  const { cluster } = await setUp(1);
  const { endpoints } = cluster;
  const registered = await run(['shop', 'user', 'register', 'ada', 'ada@example.org', '--json'], {
    endpoints,
    input: '"secret"\n',
  });
  expect(JSON.parse(registered.stdout)).toMatchObject({ name: 'ada', email: 'ada@example.org' });
  // As in an env file saved on Windows. The quotes are part of the password.
  const env = { KVORUM_PASSWORD: '"secret"\r' };
  expect(await run(['shop', 'user', 'login', 'ada'], { endpoints, env })).toMatchObject({ status: 0 });
  const denied = await run(['shop', 'user', 'login', 'ada', '--password-file', '-'], {
    endpoints,
    env,
    input: 'x',
  });
  expect(denied).toEqual({ status: 5, stdout: '', stderr: 'error: wrong name or password (DENIED)\n' });
  expect(await run(['shop', 'user', 'show', 'ADA'], { endpoints })).toMatchObject({ status: 0 });
  expect(await run(['shop', 'user', 'show', 'bob'], { endpoints })).toMatchObject({ status: 1 });
  const twice = await run(['shop', 'user', 'register', 'Ada', 'b@example.org'], { endpoints, env });
  expect(twice).toMatchObject({ status: 6 });
  expect(twice.stderr).toContain('(NAME_TAKEN)');
  const listed = await run(['shop', 'user', 'list'], { endpoints });
  expect(listed.stdout).toMatch(/^USER .*\n\d+ +ada +ada@example\.org +customer .*\n$/);
  const admins = await run(['shop', 'user', 'list', '--role', 'admin', '--json'], { endpoints });
  expect(JSON.parse(admins.stdout)).toEqual({ users: [] });
});

test('a display name in any script can be set, kept, changed and removed', async () => {
  const { endpoints } = (await setUp(1)).cluster;
  const user = async (...words: string[]) => {
    const { stdout } = await run(['shop', 'user', ...words, '--json'], { endpoints, input: 'secret' });
    return JSON.parse(Buffer.from(stdout, 'latin1').toString());
  };
  const added = await user('add', 'san', 'san@example.org', '--display-name', '张三');
  expect(added).toMatchObject({ name: 'san', displayName: '张三' });
  expect(await user('update', 'san', '--name', 'zhang')).toMatchObject({ displayName: '张三' });
  expect(await user('update', 'zhang', '--display-name', 'Zhāng')).toMatchObject({ displayName: 'Zhāng' });
  expect(await user('update', 'zhang', '--display-name', '')).not.toHaveProperty('displayName');
});

test('a password from a file or a variable is the same, however the file was saved', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  await client.shop.users.register({ name: 'ada', email: 'ada@example.org', password: 'Grüße' });
  const logIn = ['shop', 'user', 'login', 'ada'];
  const inputs = ['Grüße\rmore', Buffer.from('\ufeffGrüße\r\n'), Buffer.from('\ufeffGrüße\r\n', 'utf16le')];
  // One at a time, since the wait for other logins' hashes counts against a command's timeout.
  for (const input of inputs)
    expect(await run([...logIn, '--password-file', '-'], { endpoints, input })).toMatchObject({ status: 0 });
  const env = { KVORUM_PASSWORD: '\ufeffGrüße\r' };
  expect(await run(logIn, { endpoints, env })).toMatchObject({ status: 0 });
  const unread = await run([...logIn, '--password-file', '-'], {
    endpoints,
    input: Buffer.from('Grüße', 'latin1'),
  });
  expect(unread).toMatchObject({ status: 2, stderr: expect.stringContaining('the password is not UTF-8') });
  const left = await runAtTerminal(logIn, '', { endpoints });
  expect(left).toMatchObject({ status: 2, stderr: expect.stringContaining('the password is empty') });
  const none = await run(logIn, { endpoints });
  expect(none).toMatchObject({ status: 2, stderr: expect.stringContaining('--password-file') });
});

test('a product can be added, ordered, paid and confirmed by commands', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const user = await client.shop.users.register({ name: 'ada', email: 'ada@example.org', password: 'p' });
  const userId = String(user.kind === 'user' ? user.user.userId : 0);
  const json = async (...args: string[]): Promise<Record<string, unknown>> => {
    const ended = await run(['shop', ...args, '--json'], { endpoints });
    expect(ended).toMatchObject({ status: 0, stderr: '' });
    return JSON.parse(ended.stdout) as Record<string, unknown>;
  };
  const status = async (...args: string[]): Promise<number | null> =>
    (await run(['shop', ...args], { endpoints })).status;
  const product = await json('product', 'add', 'Blue mug', '--price', '12.50', '--stock', '2');
  const productId = String(product['productId']);
  expect(await json('product', 'update', productId, '--restock=-1', '--price', '11.50')).toMatchObject({
    priceMinor: 1150,
    stock: 1,
  });
  const order = await json('order', 'create', userId, productId);
  const orderId = String(order['orderId']);
  expect(await status('order', 'create', userId, productId)).toBe(1);
  expect(await status('order', 'confirm', orderId)).toBe(1);
  expect(await status('product', 'delete', productId)).toBe(6);
  expect(await json('order', 'pay', orderId, '--reference', 'x1')).toMatchObject({ state: 'paid' });
  expect(await status('order', 'pay', orderId)).toBe(6);
  expect(await json('order', 'confirm', orderId)).toMatchObject({ state: 'confirmed' });
  await client.shop.orders.refund(Number(orderId), { amountMinor: 1 });
  expect((await run(['shop', 'order', 'receipt', orderId], { endpoints })).stdout).toContain(
    'received, partly refunded',
  );
  expect(await status('order', 'receipt', orderId)).toBe(6);
  expect(await json('order', 'list', userId)).toMatchObject({ orders: [{ state: 'confirmed' }] });
  expect(await json('product', 'list')).toMatchObject({ products: [{ sold: 1, stock: 0 }] });
  expect(await status('order', 'show', '999')).toBe(1);
  const { stdout } = await run(['shop', 'product', 'show', productId], { endpoints });
  expect(stdout).toMatch(
    /^PRODUCT {2}NAME {6}PRICE_MINOR_EUR {2}STOCK {2}RESERVED {2}SOLD\n\d+ +Blue mug +1150 +0 +0 +1\n$/,
  );
});

test('commands accept users by name, products by SKU, and prices in common notations', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  await client.shop.users.register({ name: 'ada', email: 'ada@example.org', password: 'p' });
  const shop = (words: string, ...more: readonly string[]) =>
    run(['shop', ...words.split(' '), ...more], { endpoints });
  const json = async (words: string, ...more: readonly string[]): Promise<unknown> =>
    JSON.parse((await shop(words, '--json', ...more)).stdout) as unknown;
  const added = await json('product add Mug --sku mug-1 --stock 9', '--price', '12,50 €');
  expect(added).toMatchObject({ priceMinor: 1_250 });
  expect(await json('product update mug-1 --price 11.5')).toMatchObject({ priceMinor: 1_150 });
  const unclear = await shop('product update mug-1 --price 1.234');
  expect([unclear.status, unclear.stderr]).toEqual([
    2,
    expect.stringContaining('may mean 1234 or 1.234: write 1234.00 or 1.23'),
  ]);
  const order = (await json('order create ada mug-1')) as { readonly orderId: number };
  expect(order).toMatchObject({ totalMinor: 1_150 });
  expect(await json('order list ada --since 1970-01-01 --limit 1')).toMatchObject({ orders: [order] });
  expect(await json(`order pay ${order.orderId}`)).toMatchObject({ state: 'paid' });
  expect(await json('user update ada --email a@example.org')).toMatchObject({ email: 'a@example.org' });
  expect(await shop('product show nothing')).toMatchObject({ status: 1 });
});

test('a user sees what the shop would lose, with prices in its currency', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  await client.shop.users.register({ name: 'ada', email: 'ada@example.org', password: 'p' });
  await client.shop.products.add({ name: 'Mug', sku: 'mug-1', priceMinor: 1_250, stock: 3 });
  const ada = await client.shop.users.find('ada');
  const lines = [{ sku: 'mug-1', quantity: 2 }];
  const placed = await client.shop.orders.place({ userId: ada?.userId ?? 0, lines });
  const orderId = placed.kind === 'order' ? placed.order.orderId : 0;
  const ask = (words: string, typed: string) =>
    runAtTerminal(['shop', ...words.split(' ')], typed, { endpoints });
  const [order, product, user] = await Promise.all([
    ask(`order cancel ${orderId}`, 'no\n'),
    ask('product delete mug-1', ''),
    ask('user delete ada', 'n\n'),
  ]);
  expect(order.stderr).toMatch(
    /created order \d+ of user \d+: 2 Mug, total EUR 25\.00\n.*Cancel this order\?/,
  );
  expect(product.stderr).toMatch(/Mug, SKU mug-1, with 1 in stock\n.*Delete this product\?/);
  expect(user.stderr).toMatch(/ada \(ada@example\.org\), with all logins.*\n.*Delete this user\?/);
  expect([order, product, user].map(({ status }) => status)).toEqual([1, 1, 1]);
  const cancelled = await ask(`order cancel ${orderId}`, 'y\n');
  expect(cancelled.stdout).toMatch(/^ORDER .* TOTAL EUR .*\n.* Mug .* 25\.00 .*cancelled/);
  expect(await ask('product rm mug-1 --yes', '')).toMatchObject({ status: 0 });
  expect(await client.shop.products.find('mug-1')).toBeUndefined();
});

const shows = (name: string, stderr: RegExp) => ({
  stdout: expect.stringContaining(name),
  stderr: expect.stringMatching(stderr),
});

test('a number that names two records is refused unless a flag decides, and money is shown in its currency', async () => {
  const { cluster, client } = await setUp(1);
  const shop = (line: string) => run(['shop', ...line.split(' ')], { endpoints: cluster.endpoints });
  const json = async (line: string) => JSON.parse((await shop(`${line} --json`)).stdout);
  await client.shop.users.register({ name: 'ada', email: 'ada@example.org', password: 'correct horse' });
  const { productId: word } = await json('product add Lamp --price 49.00 --stock 9');
  await json(`product add Pen --price 2.00 --stock 9 --sku ${word}`);
  for (const command of ['product show', 'order add ada', 'order place ada']) {
    expect(await shop(`${command} ${word}`)).toMatchObject({
      status: 2,
      ...shows('', /Lamp.*Pen.*--product-by/),
    });
    expect(await shop(`${command} ${word} --product-by id`)).toMatchObject(shows('Lamp', /^$/));
    expect(await shop(`${command} ${word} --product-by sku`)).toMatchObject(shows('Pen', /^$/));
  }
  const { orderId } = await json(`order place ada ${word} --product-by sku`);
  expect((await shop(`order pay ${orderId}`)).stderr).toContain('payment of 2.00 EUR');
  expect(await shop(`order refund ${orderId} 20`)).toMatchObject({
    status: 2,
    ...shows('', /write 20.00 or 0.20/),
  });
  expect((await shop(`order refund ${orderId} 0.20`)).stderr).toContain('refund of 0.20 EUR');
  const { stdout, stderr } = await shop(`order show ${orderId}`);
  expect(stdout).toMatch(/^ORDER.*\n.* 200 .*\n$/);
  expect(stderr).toMatch(/\npayment +2.00 EUR.*\nrefund +0.20 EUR/);
  expect((await shop(`order cancel ${orderId} --yes`)).stderr).toContain('is due');
});

test('the commands set the currency, show where to ship and what is owed, and refund once', async () => {
  const { cluster, client } = await setUp(1);
  const shop = (line: string) =>
    run(['shop', ...line.split(' ')], { endpoints: cluster.endpoints, input: 'secret' });
  expect((await shop('product add Mug --price $12.50')).stderr).toContain('shop currency');
  expect(await shop('currency UDS')).toMatchObject({ status: 2 });
  await shop('currency usd');
  expect((await shop('currency')).stdout).toBe('USD\n');
  const { productId } = JSON.parse((await shop('product add Mug --price $12.50 --stock 5 --json')).stdout);
  expect((await shop('user add 李雷 li@example.org')).stderr).toContain('--display-name');
  const { userId } = JSON.parse((await shop('user add li li@example.org --json')).stdout);
  const address = { street: 'Elm Road 1' };
  const placed = await client.shop.orders.place({ userId, lines: [{ productId, quantity: 1 }], address });
  const id = placed.kind === 'order' ? placed.order.orderId : expect.unreachable();
  expect((await shop('currency EUR')).stderr).toContain('CURRENCY_IN_USE');

  await shop(`order record-payment ${id} bank r1 20.00`);
  const refund = (amount: string) => shop(`order refund ${id} ${amount} --reference Rückzahlung-1`);
  expect((await refund('2.00')).stderr).toContain('recorded a refund of 2.00 USD');
  expect((await refund('2.00')).stderr).toContain('already has this refund');
  expect((await refund('3.00')).stderr).toContain('a different refund with this reference');
  const { stdout, stderr } = await shop(`order show ${id}`);
  expect(stdout.trimEnd().split('\n')).toHaveLength(2);
  expect(stderr).toMatch(/street +Elm Road 1\n[^]*a refund of 5\.50 USD is due/);
});

test("an import's preview names the reserved units", async () => {
  const { endpoints } = (await setUp(1)).cluster;
  const shop = (line: string, input = '') => run(['shop', ...line.split(' ')], { endpoints, input });
  await shop('user add ada ada@example.org', 'secret');
  await shop('product add Mug --price 0.01 --stock 5 --sku mug');
  await shop('order place ada mug:3');
  const count = 'sku,stock\nmug,5\n';
  expect((await shop('product import - --dry-run', count)).stdout).toContain('5 (plus 3 reserved');
  const { stdout } = await shop('product import - --dry-run --json', count);
  expect(JSON.parse(stdout).products).toMatchObject([{ restock: 3, reserved: 3 }]);
});
