/** Reads and validates age keys. No error repeats a key, because it may be a private one. */

import { readFile } from 'node:fs/promises';
import { isEncrypted } from '../base/age-header.ts';
import { errorMessage, StoreError } from '../base/errors.ts';
import { type Identities, USE_AGE_ADVICE } from './age-stream.ts';

export interface KeyText {
  readonly text: string;
  /** Where the user wrote it, such as `line 2 of keys.txt`. */
  readonly origin: string;
}

const PRIVATE_KEY: RegExp = /AGE-SECRET-KEY-|AGE-PLUGIN-|PRIVATE KEY-----/i;
const KEYGEN_ADVICE =
  'Give the key itself, and check it for a typo. `npx kvorum secret keygen FILE` creates a private key, and prints its public key.';

/**
 * Reads and validates the private keys of a file.
 *
 * @param flag - the flag, option or variable that names the file
 * @throws StoreError CONFIG_INVALID
 */
export async function readIdentities(flag: string, file: string): Promise<Identities> {
  const keys = await readKeyFile(flag, file);
  for (const key of keys) await checkIdentity(key);
  return keys.map(({ text }) => text);
}

/** @throws StoreError CONFIG_INVALID unless the texts are public keys, and either all or none are post-quantum */
export async function checkRecipients(keys: readonly KeyText[]): Promise<void> {
  for (const key of keys) await checkRecipient(key);
  if (keys.length < 2) return;
  // The library refuses the mix, which is only as strong as its classic key. `createEncrypter` hides it from that check.
  const encrypter = new (await import('age-encryption')).Encrypter();
  for (const { text } of keys) encrypter.addRecipient(text);
  await encrypter.encrypt('').catch((error: unknown) => {
    throw invalid(errorMessage(error), 'Give all recipients the same kind of key: post-quantum or classic.');
  });
}

async function checkRecipient({ text, origin }: KeyText): Promise<void> {
  if (PRIVATE_KEY.test(text)) {
    const advice = 'Keep it off this host, and give its public key, which `age-keygen -y FILE` prints.';
    throw invalid(`${origin} is a private key`, advice);
  }
  const { Encrypter } = await import('age-encryption');
  try {
    const encrypter = new Encrypter();
    encrypter.addRecipient(text);
    await encrypter.encrypt('');
  } catch {
    const isForAge = /^(?:ssh-|age1[a-z]+1)/.test(text);
    throw invalid(`${origin} is not an age public key (age1...)`, isForAge ? USE_AGE_ADVICE : KEYGEN_ADVICE);
  }
}

async function checkIdentity({ text, origin }: KeyText): Promise<void> {
  if (text.startsWith('age1'))
    throw invalid(`${origin} is a public key`, 'Name the file with the private key.');
  const { Decrypter } = await import('age-encryption');
  try {
    new Decrypter().addIdentity(text);
  } catch {
    const isForAge = /^(?:AGE-PLUGIN-|-----BEGIN)/.test(text);
    const message = `${origin} is not an age private key (AGE-SECRET-KEY-1...)`;
    throw invalid(message, isForAge ? USE_AGE_ADVICE : KEYGEN_ADVICE);
  }
}

/** Reads a file with one key per line, without its blank lines and comments. */
export async function readKeyFile(flag: string, file: string): Promise<readonly KeyText[]> {
  if (PRIVATE_KEY.test(file))
    throw invalid(`${flag} takes a file name, not a private key`, 'Remove the key from your shell history.');
  const bytes = await readFile(file).catch((error: unknown) => {
    throw invalid(
      `${flag}: ${file} cannot be read: ${errorMessage(error)}`,
      'Check its name and permissions.',
    );
  });
  if (isEncrypted(bytes)) throw invalid(`${flag}: ${file} is itself encrypted`, USE_AGE_ADVICE);
  const keys = bytes
    .toString()
    .split('\n')
    .map((line, index) => ({ text: line.trim(), origin: `line ${index + 1} of ${file}` }))
    .filter(({ text }) => text !== '' && !text.startsWith('#'));
  if (keys.length === 0) throw invalid(`${flag}: ${file} contains no key`, KEYGEN_ADVICE);
  return keys;
}

function invalid(message: string, advice: string): StoreError {
  return new StoreError('CONFIG_INVALID', message, { advice });
}
