import { createHash, X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import { certificateStatus } from '../../../src/core/machine/store/auth/auth-records.ts';
import { subjectHashOf } from '../../../src/lib/tls/certificate-parts.ts';
import { builtInMachines } from '../../../src/node/built-in-machines.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { Store } from '../../core/machine/store.ts';
import { PROTOCOL_19 } from '../../support/protocols.ts';
import { foreignCertificate } from './foreign-certificates.ts';

const sha256 = (data: string | Uint8Array) => createHash('sha256').update(data).digest();
/** As a client of release 0.19 sends it. */
const EMPTY_MAPPING = {
  kind: 'add-token',
  user: 'ann',
  hash: sha256(Uint8Array.of(0x30, 0)),
  certificate: true,
};

test('the hashes of stored mappings do not change', () => {
  const names = [
    ['uri', 'spiffe://a/b'],
    ['ip', '10.0.0.1'],
    ['dns', 'a.test'],
    ['dns', 'ä'],
    ['dns', 'a.test'],
    ['email', 'a@b'],
  ] as const;
  const named = foreignCertificate({ subject: [['O', 'Example']], names });
  expect(subjectHashOf(new X509Certificate(named.cert))).toEqual(sha256(named.subject));
  expect(subjectHashOf(new X509Certificate(foreignCertificate({ names }).cert))).toEqual(
    sha256('DER:8202c3a4, DNS:a.test, IP:10.0.0.1, URI:spiffe://a/b, email:a@b'),
  );
});

test('neither the empty subject nor a certificate without any name can be mapped', async () => {
  await using store = memoryStore();
  await store.auth.addUser('ann');
  await expect(store.machine('kvorum-auth').command(EMPTY_MAPPING)).rejects.toThrow(
    'every certificate without a subject',
  );
  await expect(store.auth.addCertificate('ann', foreignCertificate({}).cert)).rejects.toThrow(
    'neither a subject nor',
  );
});

test('a logged mapping of the empty subject is still applied, but matches nothing', () => {
  const store = new Store(builtInMachines());
  store.tick({ raiseTo: PROTOCOL_19 });
  store.run('kvorum-auth', { kind: 'put-user', name: 'ann' });
  const session = { id: store.open(), sequence: 1, ackedBelow: 1 };
  expect(store.applyRaw('kvorum-auth', EMPTY_MAPPING, session)).toMatchObject({ result: { kind: 'token' } });
  const claims = { subjectHash: EMPTY_MAPPING.hash, madeMs: 0 };
  expect(certificateStatus(store.tree.space('kvorum-auth'), claims)).toEqual({ isRevoked: false });
});
