import { hash } from 'node:crypto';
import { resolve } from 'node:path';
import type { Decrypter } from 'age-encryption';
import {
  namesKey,
  SECRET_RECIPIENTS_MAX,
  type SecretRule,
  stampOf,
} from '../../core/machine/store/secrets/secret-requests.ts';
import { checkRecipients, readIdentities } from '../../lib/age/age-keys.ts';
import { createDecrypter, createEncrypter, NoMatch } from '../../lib/age/age-stream.ts';
import { readAgeHeader } from '../../lib/base/age-header.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { badRequest } from '../../lib/base/read-fields.ts';
import { cleanEnvironmentValue, variableOf } from '../../lib/text/clean-environment-value.ts';
import { binaryText } from '../bytes.ts';

const VARIABLE = 'KVORUM_IDENTITY_FILE';
const IDENTITY_ADVICE = `Set ${VARIABLE}, or the option identityFile, to a file with the private key of a reader in \`npx kvorum secret list\`.`;

/** Validates the readers of a prefix, which is a binary string. */
export async function createRule(prefix: string, given: readonly string[]): Promise<SecretRule> {
  const recipients = [...new Set(given.map((text) => text.trim()))].sort();
  if (recipients.length === 0 || recipients.length > SECRET_RECIPIENTS_MAX)
    throw badRequest(
      `a prefix has 1 to ${SECRET_RECIPIENTS_MAX} recipients`,
      '`npx kvorum secret keygen` creates one.',
    );
  await checkRecipients(given.map((text, at) => ({ text: text.trim(), origin: `recipient ${at + 1}` })));
  return { prefix, recipients, id: hash('sha256', recipients.join()).slice(0, 32) };
}

export async function encryptSecret(rule: SecretRule, key: string, plain: Uint8Array): Promise<Uint8Array> {
  return (await createEncrypter(rule.recipients, stampOf(rule, key))).encrypt(plain);
}

/** Decrypts secrets with the private keys of one file, which it reads on first use. */
export class SecretDecrypter {
  readonly #path: string | undefined;
  /** How the user has named the file. */
  readonly #source: string;
  #decrypter: Promise<Decrypter> | undefined;

  constructor(identityFile: string | undefined) {
    const path = identityFile ?? cleanEnvironmentValue(variableOf(process.env, VARIABLE));
    this.#path = path && resolve(path);
    this.#source = identityFile === undefined ? VARIABLE : 'identityFile';
  }

  /**
   * @param key - a binary string
   * @throws StoreError DENIED if the value does not open; CONFIG_INVALID if the identity file is invalid
   */
  async decrypt(key: string, value: Uint8Array): Promise<Uint8Array> {
    const refusal = (why: string, advice: string): StoreError =>
      new StoreError('DENIED', `the value of ${JSON.stringify(binaryText(key))} is a secret, ${why}`, {
        advice,
        outcome: 'not-applied',
        reason: 'secret',
      });
    const again = 'Store it again with `npx kvorum put --secret`.';
    // Decryption authenticates the header, so a changed stamp fails below.
    const stamp = readAgeHeader(value)?.stamp;
    if (stamp !== undefined && !namesKey(stamp, key))
      throw refusal('but was encrypted for another key', again);
    const path = this.#path;
    if (path === undefined || path === '') throw refusal(`and ${this.#source} is not set`, IDENTITY_ADVICE);
    const known = this.#decrypter;
    const plain = await known?.then((decrypter) => decrypter.decrypt(value)).catch(() => undefined);
    if (plain !== undefined) return plain;
    // The file is read again after a failure, so that a new private key needs no restart.
    if (this.#decrypter === known) this.#decrypter = undefined;
    const decrypter = await (this.#decrypter ??= readIdentities(this.#source, path).then(createDecrypter));
    return decrypter.decrypt(value).catch((error: unknown) => {
      if (error instanceof NoMatch)
        throw refusal(`and ${this.#source} has the key of none of its readers`, IDENTITY_ADVICE);
      throw refusal('but is truncated or corrupt', again);
    });
  }
}
