import { once } from 'node:events';
import { connect } from 'node:net';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { run } from '../../cli/run-cli.ts';
import {
  anyProfile,
  foreignAuthority,
  foreignCertificate,
  type Profile,
  writePair,
} from '../../lib/tls/foreign-certificates.ts';
import { requestSecurely } from '../../node/test-authority.ts';
import { fuzz } from '../../stress/fuzz/fuzz.ts';
import { listenerTarget } from '../../stress/fuzz/listener-target.ts';
import { type PortName, Servers, TLS_PORTS } from '../../stress/fuzz/servers.ts';
import { cases } from '../../support/cases.ts';
import { probe } from '../../support/probe.ts';
import { until } from '../../support/until.ts';

const servers = new Servers();
beforeAll(() => servers.start());
afterAll(() => servers[Symbol.asyncDispose]());

const root = servers.authority;
const rsa = foreignAuthority('Úřad', root, { keyType: 'rsa' });
const TRUSTED = { root, rsa, ed25519: foreignAuthority('second level', rsa, { keyType: 'ed25519' }) };
const ISSUERS = {
  ...TRUSTED,
  self: undefined,
  nameless: foreignCertificate({ isCa: true }),
  impostor: foreignAuthority('root'),
};
const PATHS: Partial<Record<PortName, string>> = {
  node: '/whoami',
  etcd: '/version',
  api: '/docs',
  shop: '/docs',
};

const anyIssuer = fc.oneof(
  { weight: 3, arbitrary: fc.constantFrom('root', 'rsa', 'ed25519') },
  fc.constantFrom('self', 'nameless', 'impostor'),
);

/** The model: the subject, or without one the set of alternative names. */
function holderOf({ subject = [], names = [] }: Profile) {
  if (subject.length > 0) return JSON.stringify({ subject });
  return names.length === 0 ? undefined : JSON.stringify([...new Set(names.map(String))].toSorted());
}

test('any certificate gets the same verdict from every TLS port, and different holders never share a user', async () => {
  // Until a node has responded in time, the dashboard serves its page to a local browser as `anonymous`.
  await until('the dashboard to know that authentication is enabled', async () => {
    const [status] = await requestSecurely(servers.address('dashboard'), '/', { ca: root.cert });
    return status === 401;
  });
  const users = new Map<string | undefined, string>();
  const holdersByName = new Map<string, string>();
  const property = fc.property(anyProfile, anyIssuer, async (profile, issuer) => {
    const holder = holderOf(profile);
    if (holder !== undefined && !users.has(holder)) {
      const user = `user-${users.size}`;
      users.set(holder, user);
      await servers.admin.auth.addUser(user, { roles: ['guest'] });
      const earlier = foreignCertificate(
        { subject: profile.subject, names: profile.names.toReversed() },
        root,
      );
      expect(await servers.admin.auth.addCertificate(user, earlier.cert)).toMatchObject({ kind: 'token' });
    }
    const { cert, key } = foreignCertificate(profile, ISSUERS[issuer]);
    const isValid =
      issuer in TRUSTED && profile.ageMs > 0 && profile.leftMs > 0 && String(profile.usages) !== 'server';
    for (const port of TLS_PORTS) {
      const response = requestSecurely(servers.address(port), PATHS[port] ?? '/', {
        ca: root.cert,
        cert,
        key,
      });
      const [status, body] = await response.catch(() => [0, ''] as const);
      servers.check();
      // The gateway needs a name for its service, and the dashboard a password.
      const isServed = isValid && (port !== 'gateway' || holder !== undefined);
      const refusal = { node: 403, etcd: 0 }[port as string] ?? 401;
      expect(status, `${port}: ${body}`).toBe(isServed && port !== 'dashboard' ? 200 : refusal);
      if (isServed && port === 'node') expect(JSON.parse(body).user).toBe(users.get(holder) ?? 'anonymous');
      if (isServed && port === 'gateway' && profile.subject.length === 0) {
        expect(holdersByName.get(body) ?? holder).toBe(holder);
        holdersByName.set(body, holder!);
      }
    }
    const file = writePair(servers.directory, 'client', { cert, key }).cert;
    const shown = await run(['cert', 'show', file, '--ca', servers.caFile, '--as', 'client']);
    expect(shown).toMatchObject({ status: isValid ? 0 : 1, stderr: '' });
  });
  const plain = {
    subject: [],
    names: [],
    keyType: 'ec',
    usages: [],
    ageMs: 60_000,
    leftMs: 3_600_000,
  } as const;
  await fc.assert(property, {
    numRuns: cases(120),
    examples: [
      [plain, 'self'],
      [plain, 'root'],
      [{ ...plain, names: [['other', 'a']] }, 'root'],
      [{ ...plain, names: [['other', 'b']] }, 'root'],
    ],
  });
});

test('an upload that its caller abandons is not logged as a bug', async () => {
  const socket = connect(servers.port('consul'), '127.0.0.1');
  socket.write(
    'PUT /v1/kv/a HTTP/1.1\r\nhost: 127.0.0.1\r\ncontent-length: 2\r\nexpect: 100-continue\r\n\r\n',
  );
  await once(socket, 'data');
  await once(socket.end('a'), 'close');
  expect((await probe(`http://${servers.address('consul')}/v1/kv/public/a`)).status).toBe(404);
  servers.check();
});

test('no hostile connection ends a server, or makes it log an exception', async () => {
  const { taken } = await fuzz(listenerTarget(servers), Number(process.env['SEED']) % 2 ** 20, 0, cases(150));
  expect(taken).toBeGreaterThan(0);
  await servers.admin.kv.put('after', 'the fuzzing');
  servers.check();
});
