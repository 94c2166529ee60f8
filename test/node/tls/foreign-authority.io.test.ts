import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { TLSSocket } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../src/lib/base/time-units.ts';
import { loadTls } from '../../../src/lib/tls/load-tls.ts';
import { PresentedCertificate } from '../../../src/lib/tls/presented-certificate.ts';
import { ReloadingTls } from '../../../src/lib/tls/reloading-tls.ts';
import { CertificateAlarms } from '../../../src/node/tls/certificate-alarms.ts';
import { clientOf } from '../../client/fixture.ts';
import {
  foreignAuthority,
  foreignCertificate,
  type Profile,
  writePair,
} from '../../lib/tls/foreign-certificates.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { InProcessCluster } from '../in-process-cluster.ts';

const ROOT = foreignAuthority('root');
const SETTINGS = { ca: 'ca.crt', cert: 'tls.crt', key: 'tls.key', mode: 'require' } as const;

function alarmsOf(profile: Profile, intermediate: Profile = {}) {
  const { cert, key } = foreignCertificate(profile, foreignAuthority('issuing', ROOT, intermediate));
  return new CertificateAlarms(loadTls({ ca: ROOT.cert, cert, key }), SETTINGS);
}

function filesOf(profile: Profile) {
  const directory = temporaryDirectory();
  const own = writePair(directory, 'node', foreignCertificate(profile, foreignAuthority('issuing', ROOT)));
  return { ...own, ca: writePair(directory, 'ca', ROOT).cert, mode: 'require' } as const;
}

test.each<[Profile, Profile, string[]]>([
  [{}, {}, []],
  [{ leftMs: 72 * HOUR_MS }, { leftMs: 30 * DAY_MS }, []],
  [{ ageMs: 55 * HOUR_MS, leftMs: 17 * HOUR_MS }, {}, ['this node expires on']],
  [{ ageMs: 334 * DAY_MS, leftMs: 31 * DAY_MS }, {}, []],
  [{ ageMs: 336 * DAY_MS, leftMs: 29 * DAY_MS }, {}, ['this node expires on']],
  [{}, { ageMs: 300 * DAY_MS, leftMs: 65 * DAY_MS }, ['it is an intermediate CA']],
  [{ usages: ['server'] }, {}, ['this node is valid for a server, not for a client']],
  [{ usages: ['client'] }, {}, ['this node is valid for a client, not for a server']],
  [{}, { usages: ['server'] }, ['signed by a CA that is valid for a server, not for a client']],
])('a certificate with %j from an intermediate CA with %j raises %j', (profile, intermediate, texts) => {
  expect(alarmsOf(profile, intermediate).current).toMatchObject(
    texts.map((text) => ({ message: expect.stringContaining(text) })),
  );
});

test('the root above a trusted intermediate CA counts, and an expired copy of a renewed one does not', () => {
  const expired = { ageMs: DAY_MS, leftMs: -HOUR_MS };
  const root = foreignAuthority('old', undefined, expired);
  const issuing = foreignAuthority('issuing', root);
  const below = loadTls({ ...foreignCertificate({}, issuing), ca: issuing.cert + root.cert });
  expect(new CertificateAlarms(below, SETTINGS).current.at(-1)?.message).toContain('a CA that expired');

  const { cert, key } = foreignCertificate(
    {},
    foreignAuthority('issuing', ROOT, { ...expired, keyType: 'rsa' }),
  );
  const renewed = foreignAuthority('issuing', ROOT, { keyType: 'rsa' });
  expect(
    new CertificateAlarms(loadTls({ ca: ROOT.cert, cert: cert + renewed.cert, key }), SETTINGS).current,
  ).toEqual([]);
});

test('a resumed session, which lacks its intermediate CA, stays valid until a CA is removed', () => {
  const other = foreignAuthority('other').cert;
  const tls = { ...loadTls({ ca: ROOT.cert }) };
  const leaf = new X509Certificate(foreignCertificate({}, foreignAuthority('issuing', ROOT)).cert);
  const presented = new PresentedCertificate(leaf, { authorized: true } as TLSSocket, 'client', tls);
  Object.assign(tls, loadTls({ ca: ROOT.cert + other }));
  expect(presented.problem).toBeUndefined();
  Object.assign(tls, loadTls({ ca: other }));
  expect(presented.problem).toContain('not by "other"');
});

test('the alarms follow the clock in both directions', () => {
  const alarms = alarmsOf({ ageMs: -HOUR_MS, leftMs: 24 * HOUR_MS });
  const startMs = Date.now();
  onTestFinished(() => void vi.useRealTimers());
  const seen = [0, 2, 25, 2].map((hours) => {
    vi.setSystemTime(startMs + hours * HOUR_MS);
    return alarms.current[0]?.message.match(/not valid before|expired/)?.[0];
  });
  expect(seen).toEqual(['not valid before', undefined, 'expired', undefined]);
});

test('the error for a certificate without the identity says what it needs', async () => {
  await using cluster = await InProcessCluster.create(1);
  await expect(cluster.startNode(1, { tls: filesOf({ names: [['dns', 'a.test']] }) })).rejects.toMatchObject({
    advice: expect.stringMatching(/kvorum:\/\/test\/member\/1 .* server and client authentication/),
  });
});

test('nodes without subjects form a cluster, and a client outlives its replaced certificate', async () => {
  await using cluster = await InProcessCluster.create(2);
  for (const id of [1, 2])
    await cluster.startNode(id, { tls: filesOf({ names: [['uri', `kvorum://test/member/${id}`]] }) });
  const directory = temporaryDirectory();
  const issue = (leftMs: number) =>
    writePair(directory, 'app', foreignCertificate({ names: [['dns', 'app.test']], leftMs }, ROOT));
  let connections = 0;
  const client = clientOf([cluster.address(1), cluster.address(2)], {
    tls: { ca: ROOT.cert, ...issue(HOUR_MS) },
    onConnection: ({ kind }) => {
      if (kind === 'connected') connections++;
    },
  });
  const event = client.watch({ key: 'last' }).next();
  await client.kv.put('first', '1');
  expect(cluster.logged('certificate')).toEqual([]);

  const reload = vi.spyOn(ReloadingTls.prototype, 'reload');
  onTestFinished(() => reload.mockRestore());
  const renewed = readFileSync(issue(DAY_MS).cert, 'utf8');
  await until('the reload', () =>
    reload.mock.contexts.some((each) => (each as ReloadingTls).options.cert === renewed),
  );
  const before = connections;
  onTestFinished(() => void vi.useRealTimers());
  vi.setSystemTime(Date.now() + 2 * HOUR_MS);
  const counter = client.locks.counter('calls');
  let calls = 0;
  const isReconnected = () => connections > before;
  while (!isReconnected()) expect(await counter.add(1)).toMatchObject({ value: ++calls });
  await client.kv.put('last', '1');
  expect(await event).toMatchObject({ value: { key: 'last' } });
});
