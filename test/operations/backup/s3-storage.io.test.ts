import { randomBytes } from 'node:crypto';
import dns from 'node:dns';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { createAuthority, issueCertificate } from '../../../src/lib/x509/issue-certificate.ts';
import type { BackupHeader } from '../../../src/node/backup/backup-file.ts';
import { findNotedErasure } from '../../../src/operations/backup/erasure-notes.ts';
import type { BackupStorage, WriteOptions } from '../../../src/operations/backup/storage/backup-storage.ts';
import { openStorage } from '../../../src/operations/backup/storage/open-storage.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { DENIED, type S3Fault, S3Server } from './s3-server.ts';

const [DIRECTORY, PATH] = ['s3://bucket/main', 's3://bucket/main/file'];
/** Needs two parts. */
const LARGE = Buffer.alloc(17 * 1024 * 1024, 'large');

const write = (storage: BackupStorage, bytes: Buffer, verify?: WriteOptions['verify']): Promise<void> =>
  storage.write(PATH, Readable.from([bytes]), {
    signal: new AbortController().signal,
    ...(verify && { verify }),
  });

test('every operation outlasts transient failures, and a download resumes where it stopped', async () => {
  const s3 = await S3Server.start();
  const [storage, bytes] = [await openStorage(PATH), randomBytes(200_000)];
  const fail = (...faults: S3Fault[]): unknown => (s3.faultOf = () => faults.shift());
  fail('lost', [503, 'SlowDown']);
  await write(storage, bytes);
  fail('cut', 'reset', 'cut', [500, 'InternalError']);
  expect((await storage.readWhole(PATH))?.equals(bytes)).toBe(true);
  expect(s3.calls.at(-1)?.request.headers.range).toMatch(/^bytes=[1-9]/);
  fail('hang');
  expect(await storage.list(DIRECTORY)).toEqual(['file']);
  fail([429, 'TooManyRequests']);
  expect(await storage.stat(PATH)).toMatchObject({ bytes: 200_000 });
  fail('lost');
  await storage.remove(PATH);
  expect(await storage.readWhole(PATH)).toBeUndefined();
  fail(undefined, undefined, undefined, 'lost');
  await write(storage, LARGE);
  expect(s3.objects.get('main/file')?.body.equals(LARGE)).toBe(true);
});

const TOKEN = /<NextContinuationToken>.*<\/NextContinuationToken>/;

function fill(s3: S3Server, keys: readonly string[]): void {
  s3.objects.clear();
  for (const key of keys)
    s3.objects.set(key, { body: Buffer.alloc(0), modified: new Date(), isListed: true, isArchived: false });
}

test('a listing is complete, however the service divides it into pages', async () => {
  const s3 = await S3Server.start();
  const storage = await openStorage(PATH);
  const contents = fc.subarray(['a', 'b', 'c', 'd', 'log/a', 'log/b']);
  // Only `IsTruncated` marks the last page, which may still have a token.
  const lastTokens = fc.constantFrom(
    '',
    '<NextContinuationToken/>',
    '<NextContinuationToken>0-0</NextContinuationToken>',
  );
  await fc.assert(
    fc.property(contents, fc.array(fc.nat(2), { maxLength: 4 }), lastTokens, async (names, sizes, last) => {
      fill(s3, ['other/a', ...names.map((name) => `main/${name}`)]);
      s3.pageSizes = sizes;
      s3.rewritePage = (xml) => xml.replace('false</IsTruncated>', `$&${last}`);
      expect(await storage.list(DIRECTORY)).toEqual(names.filter((name) => !name.includes('/')));
      expect(await storage.isDirectory(DIRECTORY)).toBe(names.length > 0);
    }),
    { numRuns: 25, examples: [[['a'], [0, 0], '']] },
  );
});

test.each<[string, (xml: string) => string]>([
  ['has no token', (xml) => xml.replace(TOKEN, '')],
  ['has an empty token', (xml) => xml.replace(TOKEN, '<NextContinuationToken/>')],
  ['repeats its token', (xml) => xml.replace(TOKEN, '<NextContinuationToken>0-0</NextContinuationToken>')],
  ['is a web page', () => '<html><body>Welcome</body></html>'],
  ['is empty', () => ''],
])('a listing fails if a page before its last %s', async (_, rewritePage) => {
  const s3 = await S3Server.start();
  const storage = await openStorage(PATH);
  fill(s3, ['main/a']);
  s3.pageSizes = [0];
  s3.rewritePage = rewritePage;
  const failure = { code: 'CONFIG_INVALID', message: expect.stringContaining(`listing ${DIRECTORY} failed`) };
  await expect(storage.list(DIRECTORY)).rejects.toMatchObject(failure);
  await expect(storage.isDirectory(DIRECTORY)).rejects.toMatchObject(failure);
  await expect(storage.check(DIRECTORY)).rejects.toMatchObject(failure);
  const notes: string[] = [];
  await findNotedErasure(storage, DIRECTORY, {} as BackupHeader, (note) => notes.push(note));
  expect(notes).toEqual([expect.stringContaining('a later erasure may go unnoticed: listing')]);
});

test('the first name shows that a directory exists, even without a token for the next page', async () => {
  const s3 = await S3Server.start();
  fill(s3, ['main/a', 'main/b']);
  s3.rewritePage = (xml) => xml.replace(TOKEN, '');
  expect(await (await openStorage(PATH)).isDirectory(DIRECTORY)).toBe(true);
  expect(s3.calls).toHaveLength(1);
});

test('a corrected clock earns a request one retry, and none for a missing file', async () => {
  const s3 = await S3Server.start();
  const storage = await openStorage(PATH);
  s3.aheadMs = 3_600_000;
  expect(await storage.list(DIRECTORY)).toEqual([]);
  expect(s3.calls.splice(0)).toHaveLength(2);
  // The SDK reports a correction whenever its estimate of the offset changes.
  const drift = (fault: S3Fault) => (): S3Fault => {
    s3.aheadMs += 5_000;
    return fault;
  };
  s3.faultOf = drift(undefined);
  expect(await storage.stat(PATH)).toBeUndefined();
  expect(await storage.readWhole(PATH)).toBeUndefined();
  expect(s3.calls.splice(0)).toHaveLength(2);
  s3.aheadMs += 5_000;
  s3.faultOf = drift(DENIED);
  await expect(storage.readWhole(PATH)).rejects.toMatchObject({ code: 'S3_DENIED' });
  expect(s3.calls).toHaveLength(2);
});

test('a download never joins two versions of an object', async () => {
  const s3 = await S3Server.start();
  const storage = await openStorage(PATH);
  await write(storage, randomBytes(200_000));
  s3.faultOf = ({ request }) => {
    if (request.headers.range === undefined) return 'cut';
    s3.objects.get('main/file')!.body = randomBytes(200_000);
    return undefined;
  };
  await expect(storage.readWhole(PATH)).rejects.toMatchObject({
    advice: expect.stringContaining('replaced'),
  });
});

test('retries stop with the budget or the signal, and a refusal is not retried', async () => {
  const s3 = await S3Server.start();
  vi.stubEnv('KVORUM_S3_RETRY_TIME', '200ms');
  s3.faultOf = () => 'reset';
  await expect((await openStorage(PATH)).list(DIRECTORY)).rejects.toMatchObject({ code: 'S3_UNREACHABLE' });
  vi.stubEnv('KVORUM_S3_RETRY_TIME', '1h');
  const stop = new AbortController();
  const storage = (await openStorage(PATH)).withSignal(stop.signal);
  s3.calls.length = 0;
  s3.faultOf = () => 'hang';
  const calls = [
    storage.list(DIRECTORY),
    storage.isDirectory(PATH),
    storage.stat(PATH),
    storage.readWhole(PATH),
    storage.remove(PATH),
  ];
  await until('the requests', () => s3.calls.length === calls.length);
  stop.abort('stopped');
  expect(await Promise.all(calls.map((call) => call.catch((error: unknown) => error)))).toEqual(
    calls.map(() => 'stopped'),
  );
});

test.each([
  [403, 'AccessDenied', 'S3_DENIED', 's3:GetObject'],
  [403, 'InvalidAccessKeyId', 'S3_DENIED', 'AWS_ACCESS_KEY_ID'],
  [400, 'ExpiredToken', 'S3_DENIED', 'Renew the credentials'],
  [403, 'InvalidObjectState', 'S3_ARCHIVED', 'restore-object'],
  [400, 'KMS.DisabledException', 'S3_DENIED', 'KMS key'],
  [404, 'NoSuchBucket', 'CONFIG_INVALID', 'name of the bucket'],
])('status %i with %s is not retried, and gets its own advice', async (status, name, code, advice) => {
  const s3 = await S3Server.start();
  s3.faultOf = () => [status, name];
  await expect((await openStorage(PATH)).readWhole(PATH)).rejects.toMatchObject({
    code,
    advice: expect.stringContaining(advice),
  });
  expect(s3.calls).toHaveLength(1);
});

test('a file is deleted only if reading it back shows damage', async () => {
  const s3 = await S3Server.start();
  const storage = await openStorage(PATH);
  s3.faultOf = ({ method }) => (method === 'GET' ? DENIED : undefined);
  await expect(
    write(storage, Buffer.from('good'), async (stored) => {
      await buffer(stored);
    }),
  ).rejects.toThrow('AccessDenied');
  expect(s3.keys(/./)).toEqual(['main/file']);
  await expect(
    write(storage, Buffer.from('bad'), () => Promise.reject(new StoreError('BACKUP_CORRUPT', 'bad'))),
  ).rejects.toThrow('bad');
  expect(s3.keys(/./)).toEqual([]);
});

test('rejected credentials are read again, and empty variables count as unset', async () => {
  const s3 = await S3Server.start();
  for (const name of [
    'ACCESS_KEY_ID',
    'SECRET_ACCESS_KEY',
    'PROFILE',
    'REGION',
    'DEFAULT_REGION',
    'CA_BUNDLE',
    'ENDPOINT_URL_S3',
  ])
    vi.stubEnv(`AWS_${name}`, '');
  const renew = (key: string): void => {
    writeFileSync(
      s3.env['AWS_SHARED_CREDENTIALS_FILE']!,
      `[default]\naws_access_key_id = ${key}\naws_secret_access_key = secret\n`,
    );
    s3.faultOf = ({ request }) =>
      request.headers.authorization?.includes(`=${key}/`) ? undefined : [400, 'ExpiredToken'];
  };
  renew('first');
  const storage = await openStorage(PATH);
  await write(storage, Buffer.from('x'));
  renew('second');
  expect(await storage.list(DIRECTORY)).toEqual(['file']);
  renew('third');
  // The one retry for the clock suffices, since the renewal keeps the correction.
  s3.aheadMs = 3_600_000;
  expect(await storage.list(DIRECTORY)).toEqual(['file']);
  renew('fourth');
  expect(await storage.stat(PATH)).toMatchObject({ bytes: 1 });
});

test('a private CA, virtual-host addresses and server-side encryption apply to small and large uploads', async () => {
  const authority = createAuthority({ name: 's3' });
  const s3 = await S3Server.start(issueCertificate(authority, { hosts: ['127.0.0.1', 'bucket.s3.test'] }));
  await expect((await openStorage(PATH)).list(DIRECTORY)).rejects.toMatchObject({
    advice: expect.stringContaining('AWS_CA_BUNDLE'),
  });
  const bundle = join(temporaryDirectory(), 'ca.pem');
  writeFileSync(bundle, authority.cert);
  // No name server is asked.
  const resolve = dns.lookup;
  const lookup = vi
    .spyOn(dns, 'lookup')
    .mockImplementation((_, ...rest) => Reflect.apply(resolve, dns, ['127.0.0.1', ...rest]));
  onTestFinished(() => lookup.mockRestore());
  vi.stubEnv('AWS_CA_BUNDLE', bundle);
  vi.stubEnv('AWS_ENDPOINT_URL', `https://s3.test:${s3.port}`);
  vi.stubEnv('KVORUM_S3_ADDRESSING', 'virtual');
  vi.stubEnv('KVORUM_S3_SSE_KMS_KEY_ID', 'my-key');
  await expect(openStorage(PATH)).rejects.toThrow('needs KVORUM_S3_SSE=aws:kms');
  vi.stubEnv('KVORUM_S3_SSE', 'aws:kms');
  const storage = await openStorage(PATH);
  for (const bytes of [Buffer.from('x'), LARGE]) await write(storage, bytes);
  const headers = {
    host: `bucket.s3.test:${s3.port}`,
    'x-amz-server-side-encryption': 'aws:kms',
    'x-amz-server-side-encryption-aws-kms-key-id': 'my-key',
  };
  expect(s3.calls.slice(0, 2).map(({ request }) => request.headers)).toMatchObject([headers, headers]);
  expect(s3.objects.get('main/file')?.body.length).toBe(LARGE.length);
});
