/**
 * Requests of the state machine `kvorum-secrets`, and the rule for the values of a protected prefix. Writers encrypt such a
 * value with age, and stamp it with its key and readers. Nodes check only that header, and hold no private key.
 * Keys and prefixes are binary strings.
 */

import { readAgeHeader } from '../../../../lib/base/age-header.ts';
import type { Revision } from '../../../../lib/base/flavor.ts';
import { partitionPoint } from '../../../../lib/base/partition-point.ts';
import { field } from '../../framework/field.ts';
import { part, type Requests } from '../../framework/requests.ts';
import { AUTH } from '../auth/auth-requests.ts';

/** Maximum number of protected prefixes. */
export const SECRET_PREFIXES_MAX = 1_000;
/** Maximum number of readers of one protected prefix. */
export const SECRET_RECIPIENTS_MAX = 100;
/** Maximum size in bytes of a protected prefix. */
const SECRET_PREFIX_BYTES_MAX = 1_024;
/** Maximum number of characters of a public key. A post-quantum key has about 2,000. */
const RECIPIENT_LENGTH_MAX = 4_096;
/** What people are shown in place of a secret. */
export const SECRET_MASK = '(secret)';
const STAMP_START = 'secret_';

/** A protected prefix, and its readers. */
export interface SecretRule {
  readonly prefix: string;
  /** Public keys (`age1…`), sorted. */
  readonly recipients: readonly string[];
  /** A hash of the recipients. */
  readonly id: string;
}

export interface StoredSecretRule extends SecretRule {
  /** The revision since which the prefix has these readers. */
  readonly revision: Revision;
}

/** The transaction that contains a `protect` also writes the prefix's values for the new readers. */
export type SecretCommand =
  | ({ readonly kind: 'protect' } & SecretRule)
  | { readonly kind: 'unprotect'; readonly prefix: string };

export type SecretResult =
  | { readonly kind: 'done'; readonly existed: boolean }
  | { readonly kind: 'refused'; readonly reason: 'too-many-prefixes' | 'not-empty' }
  | { readonly kind: 'refused'; readonly reason: 'overlaps'; readonly other: string };

/** Lists the rules with prefixes above `after`, sorted by prefix. With `key`, it lists only the rule for that key. */
export interface SecretQuery {
  readonly kind: 'list';
  readonly after?: string;
  readonly key?: string;
}

export interface SecretList {
  readonly kind: 'list';
  readonly rules: readonly StoredSecretRule[];
  readonly more: boolean;
}

export const SECRETS = 'kvorum-secrets';

const prefix = field.key({ max: SECRET_PREFIX_BYTES_MAX });
const recipient = field.text({ max: RECIPIENT_LENGTH_MAX, pattern: /^age1[a-z\d]+$/, rule: 'a public key' });

/** Every user may list the rules, since writers need the public keys, and readers must know which values are secret. */
export const SECRET_REQUESTS: Requests<SecretCommand, SecretResult, SecretQuery, SecretList> = {
  name: SECRETS,
  since: 24,
  isFree: true,
  readersMayDryRun: ['protect', 'unprotect'],
  commands: {
    protect: {
      fields: {
        prefix,
        recipients: field.list(recipient, { max: SECRET_RECIPIENTS_MAX }),
        id: field.text({ pattern: /^[\da-f]{32}$/, rule: 'a hash' }),
      },
      needs: part('write', AUTH),
    },
    unprotect: { fields: { prefix }, needs: part('write', AUTH) },
  },
  queries: {
    list: {
      fields: { after: field.optional(prefix), key: field.optional(field.key()) },
      needs: () => undefined,
    },
  },
};

/** @param rules - sorted by prefix; no prefix overlaps another */
export function findRule<Rule extends Pick<SecretRule, 'prefix'>>(
  rules: readonly Rule[],
  key: string,
): Rule | undefined {
  const rule = rules[partitionPoint(rules, (each) => each.prefix <= key) - 1];
  return rule !== undefined && key.startsWith(rule.prefix) ? rule : undefined;
}

/** Returns the stamp that binds a value to its key and its readers. */
export function stampOf({ id }: SecretRule, key: string): string {
  return `${STAMP_START}${id}_${hexOf(key)}`;
}

/** Whether Kvorum has encrypted a value as a secret, for any key. */
export function hasSecretStamp(value: Uint8Array): boolean {
  return readAgeHeader(value)?.stamp?.startsWith(STAMP_START) === true;
}

/** Whether a stamp is that of a secret with this key, for any readers. */
export function namesKey(stamp: string, key: string): boolean {
  return stamp.startsWith(STAMP_START) && stamp.endsWith(`_${hexOf(key)}`);
}

/** Returns why a key of a protected prefix may not have a value; undefined if it may. It never quotes the value. */
export function checkSecret(rule: SecretRule, key: string, value: Uint8Array): string | undefined {
  const header = readAgeHeader(value);
  if (header === undefined)
    return 'encrypt its value with `put --secret`, `secret encrypt` or client.secrets';
  const { stamp, recipients } = header;
  if (stamp !== undefined && !namesKey(stamp, key)) return 'this value was encrypted for another key';
  // The header of a file from another program shows only how many readers it has.
  const isCurrent =
    recipients === rule.recipients.length && (stamp === undefined || stamp === stampOf(rule, key));
  return isCurrent ? undefined : 'this value is not encrypted to its current readers, so encrypt it again';
}

/** Whether Kvorum has encrypted a value for this key, and to the readers of this rule. */
export function isSecretFor(rule: SecretRule, key: string, value: Uint8Array): boolean {
  return hasSecretStamp(value) && checkSecret(rule, key, value) === undefined;
}

function hexOf(key: string): string {
  return key.replaceAll(/[^]/g, (byte) => byte.charCodeAt(0).toString(16).padStart(2, '0'));
}
