import { Agent, get, type IncomingMessage } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../../../support/until.ts';
import { startGateway, startInstance } from './gateway-fixture.ts';

type Ask = (headers?: Readonly<Record<string, string>>) => Promise<string>;

/** Starts a service that authenticates users per connection, as NTLM does. */
async function startMail(onClose: (user: string) => void = () => undefined): Promise<string> {
  const users = new WeakMap<object, string>();
  return startInstance(({ socket, headers: { authorization = '' } }, response) => {
    if (/^\w+ hello$/.test(authorization))
      return void response.writeHead(401, { 'www-authenticate': authorization }).end();
    const [, name] = /^\w+ proof-of-(\w+)$/.exec(authorization) ?? [];
    if (name !== undefined) {
      users.set(socket, name);
      socket.once('close', () => onClose(name));
    }
    const user = users.get(socket);
    if (user === undefined) response.writeHead(401, { 'www-authenticate': 'NTLM' }).end();
    else response.end(user);
  });
}

/** Simulates a browser with one connection to the gateway. */
function browser(url: string): { readonly ask: Ask; readonly close: () => void } {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  onTestFinished(() => agent.destroy());
  const ask: Ask = async (headers = {}) => {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      get(`${url}/mail`, { agent, headers }, resolve).on('error', reject);
    });
    let text = String(response.statusCode);
    for await (const chunk of response) text += ` ${String(chunk)}`;
    return text;
  };
  return { ask, close: () => agent.destroy() };
}

const login = async (ask: Ask, name: string, scheme = 'NTLM'): Promise<string> => {
  await ask({ authorization: `${scheme} hello` });
  return ask({ authorization: `${scheme} proof-of-${name}` });
};

test.each(['NTLM', 'Negotiate', 'negotiate'])(
  'an authenticated connection is never reused for another client: %s',
  async (scheme) => {
    const closed: string[] = [];
    const { url } = await startGateway({
      services: { mail: [await startMail((user) => closed.push(user))] },
    });
    const [anna, ben] = [browser(url), browser(url)];
    expect(await anna.ask()).toBe('401');
    expect(await login(anna.ask, 'anna', scheme)).toBe('200 anna');
    expect([await ben.ask(), await anna.ask()]).toEqual(['401', '200 anna']);
    expect(await login(ben.ask, 'ben', scheme)).toBe('200 ben');
    expect([await anna.ask(), await ben.ask(), await browser(url).ask()]).toEqual([
      '200 anna',
      '200 ben',
      '401',
    ]);
    anna.close();
    await until('the end of her login', async () => closed.includes('anna'));
    expect([await ben.ask(), closed]).toEqual(['200 ben', ['anna']]);
  },
);

test('an authenticated connection stays with one instance and one service', async () => {
  const [one, two, three] = [await startMail(), await startMail(), await startMail()];
  const { url } = await startGateway({
    services: { mail: [one, two], next: [three] },
    route: {
      targets: [
        { service: 'mail', share: 0.5 },
        { service: 'next', share: 0.5 },
      ],
    },
    service: { balance: 'round-robin' },
  });
  const { ask } = browser(url);
  expect(await login(ask, 'anna')).toBe('200 anna');
  for (let round = 0; round < 9; round++) expect(await ask()).toBe('200 anna');
});

test("clients that share a proxy's connection do not share its authentication", async () => {
  const { url } = await startGateway({
    services: { mail: [await startMail()] },
    trustedProxies: ['127.0.0.1'],
  });
  const { ask } = browser(url);
  const from =
    (address: string): Ask =>
    (headers) =>
      ask({ ...headers, 'x-forwarded-for': address });
  expect(await login(from('192.0.2.1'), 'anna')).toBe('200 anna');
  expect(await from('192.0.2.2')()).toBe('401');
});
