import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setImmediate as nextRound } from 'node:timers/promises';
import {
  armor,
  Encrypter,
  generateHybridIdentity,
  generateX25519Identity,
  identityToRecipient,
} from 'age-encryption';
import { expect, test } from 'vitest';
import { identitiesOf, recipientsOf } from '../../../cli/commands/clusters/backup/key-flags.ts';
import { decryptStream, encryptStream, type Identities } from '../../../src/lib/age/age-stream.ts';
import { readAgeHeader } from '../../../src/lib/base/age-header.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

/** Size of a chunk of plaintext in the age format, and of its authentication tag. */
const [CHUNK, TAG] = [65_536, 16];
const [KEY, OTHER_KEY] = [await generateX25519Identity(), await generateX25519Identity()];
const [PUBLIC, OTHER_PUBLIC] = [await identityToRecipient(KEY), await identityToRecipient(OTHER_KEY)];

async function* inChunks(bytes: Uint8Array, size = 10_000): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

async function encrypt(plain: Uint8Array): Promise<Buffer> {
  return buffer((await encryptStream(inChunks(plain), [PUBLIC])).bytes);
}

function decrypt(stored: Uint8Array, identities: Identities, size?: number): Promise<Buffer> {
  return buffer(decryptStream(inChunks(stored, size), identities, 'the file'));
}

test.each([0, 1, CHUNK, CHUNK + 1])('each recipient and the writer can decrypt %i bytes', async (size) => {
  const plain = randomBytes(size);
  const { bytes, identities } = await encryptStream(inChunks(plain), [PUBLIC, OTHER_PUBLIC]);
  const stored = await buffer(bytes);
  expect(stored.toString('latin1').match(/^-> X25519 /gm)).toHaveLength(2);
  for (const keys of [[KEY], [OTHER_KEY], identities])
    expect((await decrypt(stored, keys)).equals(plain)).toBe(true);
  await expect(decrypt(await encrypt(plain), identities)).rejects.toMatchObject({ code: 'BACKUP_CORRUPT' });
});

test('a stamped file can have a post-quantum recipient, a classic one, or both', async () => {
  const hybrid = await generateHybridIdentity();
  for (const keys of [[hybrid], [KEY], [hybrid, KEY]]) {
    const recipients = await Promise.all(keys.map(identityToRecipient));
    const stored = await buffer((await encryptStream(inChunks(Buffer.from('a')), recipients, 'b')).bytes);
    expect(readAgeHeader(stored)?.stamp).toBe('b');
    for (const key of keys) expect(String(await decrypt(stored, [key]))).toBe('a');
  }
});

test.each([
  ['IDENTITY_MISSING', []],
  ['IDENTITY_MISMATCH', [OTHER_KEY]],
])('%s closes the source, whose connection would keep the process alive', async (code, identities) => {
  const source = inChunks(await encrypt(randomBytes(4 * CHUNK)));
  await expect(buffer(decryptStream(source, identities, 'the file'))).rejects.toMatchObject({ code });
  expect((await source.next()).done).toBe(true);
});

test('encrypted and unencrypted streams are recognized, even if they arrive byte by byte', async () => {
  for (const text of ['', 'age', 'a text that is longer than the start of any format']) {
    expect(String(await decrypt(Buffer.from(text), [KEY], 1))).toBe(text);
    expect(String(await decrypt(await encrypt(Buffer.from(text)), [KEY], 1))).toBe(text);
  }
});

test('a truncated, extended or changed file is corrupt, also if it ends at a chunk boundary', async () => {
  const stored = await encrypt(randomBytes(2 * CHUNK + 5));
  const payload = stored.length - 2 * CHUNK - 5 - 3 * TAG;
  const ends = [20, 60, payload - 20, payload - 1, payload, payload + CHUNK + TAG, stored.length - 1];
  const changed = Buffer.from(stored);
  changed.writeUInt8(stored.readUInt8(CHUNK) ^ 1, CHUNK);
  const damaged = [
    ...ends.map((end) => stored.subarray(0, end)),
    Buffer.concat([stored, Buffer.of(0)]),
    changed,
  ];
  for (const bytes of damaged)
    await expect(decrypt(bytes, [KEY])).rejects.toMatchObject({
      code: 'BACKUP_CORRUPT',
      message: 'the file cannot be decrypted: it is truncated or corrupt',
    });
});

test('a missing or wrong identity, a passphrase and ASCII armor each get their own advice', async () => {
  const stored = await encrypt(Buffer.from('secret'));
  const withPassphrase = new Encrypter();
  withPassphrase.setPassphrase('open');
  withPassphrase.setScryptWorkFactor(2);
  const cases: readonly (readonly [Uint8Array, Identities, code: string, advice: string])[] = [
    [stored, [], 'IDENTITY_MISSING', '--identity FILE'],
    [stored, [OTHER_KEY], 'IDENTITY_MISMATCH', 'older key'],
    [await withPassphrase.encrypt('secret'), [KEY], 'IDENTITY_MISMATCH', 'the `age` program'],
    [Buffer.from(armor.encode(stored)), [KEY], 'BACKUP_CORRUPT', 'the `age` program'],
  ];
  for (const [bytes, keys, code, advice] of cases)
    await expect(decrypt(bytes, keys)).rejects.toMatchObject({
      code,
      advice: expect.stringContaining(advice),
    });
});

test('a failure of the source is reported as itself, and not as corruption', async () => {
  const failure = new Error('the connection was lost');
  async function* failing(): AsyncGenerator<Uint8Array> {
    yield randomBytes(3 * CHUNK);
    throw failure;
  }
  const { bytes, identities } = await encryptStream(failing(), [PUBLIC]);
  await expect(buffer(decryptStream(bytes, identities, 'the file'))).rejects.toBe(failure);
});

test('a slow reader applies backpressure to the source, and one that stops closes it', async () => {
  let read = 0;
  let onClosed: () => void;
  const closed = new Promise<void>((resolve) => (onClosed = resolve));
  async function* endless(): AsyncGenerator<Uint8Array> {
    try {
      for (; ; read++) yield new Uint8Array(CHUNK);
    } finally {
      onClosed();
    }
  }
  const { bytes, identities } = await encryptStream(endless(), [PUBLIC]);
  const plain = decryptStream(bytes, identities, 'the file');
  await plain.next();
  for (let round = 0; round < 100; round++) await nextRound();
  expect(read).toBeLessThan(20);
  await plain.return();
  await closed;
});

function fileWith(contents: string | Uint8Array): string {
  const path = join(temporaryDirectory(), 'keys');
  writeFileSync(path, contents);
  return path;
}

test('key files may have comments, blank lines, CRLF and a byte order mark', async () => {
  const recipientsFile = [fileWith(`\uFEFF# Ann\r\n${PUBLIC}\r\n\r\n${OTHER_PUBLIC}`)];
  expect(await recipientsOf({ recipient: [PUBLIC], recipientsFile })).toEqual([PUBLIC, OTHER_PUBLIC]);
  const identity = [fileWith(`# public key: ${PUBLIC}\r\n${KEY}\r\n`), fileWith(OTHER_KEY)];
  expect(await identitiesOf({ identity })).toEqual([KEY, OTHER_KEY]);
});

test('an invalid key is an error that never repeats the key, and never turns encryption off', async () => {
  const encrypted = await encrypt(Buffer.from(KEY));
  const hybrid = await identityToRecipient(await generateHybridIdentity());
  const cases: readonly (readonly [() => Promise<unknown>, message: string])[] = [
    [() => recipientsOf({ recipient: [KEY] }), '--recipient is a private key'],
    [() => recipientsOf({ recipient: [PUBLIC, ''] }), '--recipient number 2 is not an age public key'],
    [() => recipientsOf({ recipient: [PUBLIC.slice(0, -1)] }), 'is not an age public key'],
    [() => recipientsOf({ recipient: ['ssh-ed25519 AAAA'] }), 'is not an age public key'],
    [() => recipientsOf({ recipientsFile: [fileWith(`# key\n${KEY}`)] }), 'keys is a private key'],
    [() => recipientsOf({ recipientsFile: [fileWith('# nobody\n')] }), 'contains no key'],
    [() => recipientsOf({ recipient: [PUBLIC], recipientsFile: [fileWith(hybrid)] }), 'post-quantum'],
    [() => recipientsOf({ recipientsFile: [''] }), 'cannot be read'],
    [() => identitiesOf({ identity: [KEY] }), 'takes a file name'],
    [() => identitiesOf({ identity: [fileWith(PUBLIC)] }), 'is a public key'],
    [() => identitiesOf({ identity: [fileWith(KEY.slice(0, -1))] }), 'is not an age private key'],
    [() => identitiesOf({ identity: [fileWith(encrypted)] }), 'is itself encrypted'],
  ];
  for (const [read, message] of cases) {
    const error = await read().catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: 'CONFIG_INVALID', message: expect.stringContaining(message) });
    expect(String(error)).not.toContain(KEY.slice(20, 40));
  }
});
