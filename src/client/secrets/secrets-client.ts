import { TXN_PARTS_MAX, type TxnRequest, type TxnResult } from '../../core/machine/root/txn/txn-requests.ts';
import {
  checkSecret,
  findRule,
  hasSecretStamp,
  isSecretFor,
  SECRET_PREFIXES_MAX,
  SECRET_REQUESTS,
  type SecretQuery,
  type SecretResult,
  type SecretRule,
  SECRETS,
  type StoredSecretRule,
} from '../../core/machine/store/secrets/secret-requests.ts';
import { isEncrypted } from '../../lib/base/age-header.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { badRequest } from '../../lib/base/read-fields.ts';
import { readOptions } from '../../lib/base/read-options.ts';
import { requireArgument } from '../../lib/base/require-argument.ts';
import { unlessCode } from '../../lib/base/unless-code.ts';
import { bindListener } from '../bind-context.ts';
import { binaryText, type Bytes, toBinary, toKey, toValue } from '../bytes.ts';
import { READ_OPTIONS, WAIT_OPTIONS, WRITE_OPTIONS } from '../calls/option-rules.ts';
import { callOf, timeLeft } from '../calls/time-left.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { PUT_OPTIONS, REVISION_OPTIONS } from '../kv/key-options.ts';
import type { PutOptions, PutResult, RevisionOptions } from '../kv/key-types.ts';
import type { KeyValue } from '../kv/key-value.ts';
import type { KvClient } from '../kv/kv-client.ts';
import { builtInMachineClient } from '../machine-client.ts';
import { Mirror, type MirrorOptions } from '../mirror/mirror.ts';
import { prefixSource } from '../mirror/prefix-source.ts';
import { type KeySnapshot, type KeyValues, readKeySnapshot } from '../mvcc/replace-keys.ts';
import type { CallOptions, ReadOptions, WriteOptions } from '../options.ts';
import { allItems } from '../paged-items.ts';
import { op } from '../txn/operations.ts';
import { failureOf, sendTxn, Txn } from '../txn/txn.ts';
import { createRule, encryptSecret, SecretDecrypter } from './secret-cipher.ts';

/** A prefix whose values are encrypted. */
export interface ProtectedPrefix {
  readonly prefix: string;
  /** The public keys of its readers (`age1…`). */
  readonly recipients: readonly string[];
}

/** Maximum number of keys that `protect` encrypts. Its rule and its two comparisons are parts of the transaction too. */
const PROTECTED_KEYS_MAX = TXN_PARTS_MAX - 3;

/**
 * Values that only their readers can read. A writer encrypts them with age to the public keys of a protected prefix, so
 * nodes, backups and operators never see them.
 */
export class SecretsClient {
  readonly #channel: ClusterChannel;
  readonly #kv: KvClient;
  readonly #machine;
  readonly #decrypter: SecretDecrypter;

  /** @internal */
  constructor(channel: ClusterChannel, kv: KvClient, identityFile: string | undefined) {
    this.#channel = channel;
    this.#kv = kv;
    this.#machine = builtInMachineClient(channel, SECRET_REQUESTS);
    this.#decrypter = new SecretDecrypter(identityFile);
  }

  /**
   * Encrypts a value and sets a key, like `kv.put`. It needs no private key.
   *
   * @throws StoreError BAD_REQUEST if the key is in no protected prefix
   */
  async put(key: Bytes, value: Bytes, options: PutOptions = {}): Promise<PutResult> {
    options = readOptions(arguments, { call: 'put()', at: 2, known: PUT_OPTIONS });
    const binary = toKey(key);
    const keyBytes = Buffer.from(binary, 'latin1');
    return this.write(keyBytes, value, options, (encrypted, call) =>
      this.#kv.put(keyBytes, encrypted, { ...options, ...call }),
    );
  }

  /**
   * Encrypts a value for one key and its current readers. Pass the result to a compare-and-swap or a transaction.
   *
   * @throws StoreError BAD_REQUEST if the key is in no protected prefix
   */
  async encrypt(key: Bytes, value: Bytes, options: CallOptions = {}): Promise<Uint8Array> {
    options = readOptions(arguments, { call: 'encrypt()', at: 2, known: WAIT_OPTIONS });
    return this.write(key, value, options, (encrypted) => Promise.resolve(encrypted));
  }

  /** @internal Encrypts a value, and stores it with `send`. It starts again if the readers have changed meanwhile. */
  async write<Result>(
    key: Bytes,
    value: Bytes,
    options: CallOptions,
    send: (encrypted: Uint8Array, call: CallOptions) => Promise<Result>,
  ): Promise<Result> {
    const binary = toKey(key);
    const plain = Uint8Array.from(toValue(value));
    const call = timeLeft(callOf(options));
    for (let [rule] = await this.#rules({ key: binary }, call()); rule !== undefined;) {
      try {
        return await send(await encryptSecret(rule, binary, plain), call());
      } catch (error) {
        if (!(error instanceof StoreError) || error.code !== 'BAD_REQUEST' || error.outcome === 'unknown')
          throw error;
        const { id, revision } = rule;
        [rule] = await this.#rules({ key: binary }, call());
        // Changing the readers of an empty prefix takes no revision.
        if (rule?.id === id && rule.revision === revision) throw error;
      }
    }
    const advice = 'See `npx kvorum secret list`, and add one with `npx kvorum secret protect`.';
    throw badRequest(`the key ${JSON.stringify(binaryText(binary))} is in no protected prefix`, advice);
  }

  /**
   * Reads a key like `kv.get`, and decrypts its value if that is a secret.
   *
   * @throws StoreError DENIED if this client's identity does not open it
   */
  async get(key: Bytes, options: RevisionOptions = {}): Promise<KeyValue | undefined> {
    options = readOptions(arguments, { call: 'get()', at: 1, known: REVISION_OPTIONS });
    const entry = await this.#kv.get(key, options);
    const { revision: _, ...read } = options;
    return entry && this.open(entry, read);
  }

  /** Like `client.mirror`, but decrypts the secrets among the keys. One that does not open counts as an invalid value. */
  mirror(prefix: Bytes): Mirror<KeyValue>;
  mirror<Value>(prefix: Bytes, options: MirrorOptions<Value>): Mirror<Value>;
  mirror(prefix: Bytes, options: Partial<MirrorOptions<unknown>> = {}): unknown {
    options = readOptions(arguments, { call: 'mirror()', at: 1, known: { decode: true, atomic: 'boolean' } });
    const { decode = (entry: KeyValue) => entry, atomic = false } = options;
    const open = (entry: KeyValue, call: CallOptions): Promise<KeyValue> => this.open(entry, call);
    return new Mirror(prefixSource(this.#channel, this.#kv, prefix, bindListener(decode), open), { atomic });
  }

  /** @internal Whether a value is a secret. An age file without a stamp is one only in a protected prefix. */
  async isSecret(
    { keyBytes, value }: Pick<KeyValue, 'keyBytes' | 'value'>,
    read: ReadOptions,
  ): Promise<boolean> {
    if (!isEncrypted(value)) return false;
    return hasSecretStamp(value) || (await this.#rules({ key: toBinary(keyBytes) }, read)).length > 0;
  }

  /** @internal Returns an entry with its secret decrypted, and any other entry as it is. */
  async open(entry: KeyValue, read: ReadOptions): Promise<KeyValue> {
    if (!(await this.isSecret(entry, read))) return entry;
    return entry.decrypted(await this.#decrypter.decrypt(toBinary(entry.keyBytes), entry.value));
  }

  /** Lists the protected prefixes, sorted by prefix. It needs no permission. */
  async list(options: ReadOptions = {}): Promise<readonly ProtectedPrefix[]> {
    options = readOptions(arguments, { call: 'list()', at: 0, known: READ_OPTIONS });
    return (await this.rules(options)).map(({ prefix, recipients }) => ({
      prefix: binaryText(prefix),
      recipients,
    }));
  }

  /** @internal Returns all rules, sorted by their prefixes, which are binary strings. */
  rules(read: ReadOptions): Promise<readonly StoredSecretRule[]> {
    return this.#rules({}, read);
  }

  /** A cluster that is still being upgraded has no rules. */
  async #rules(query: Pick<SecretQuery, 'key'>, read: ReadOptions): Promise<readonly StoredSecretRule[]> {
    const all = allItems('rules', async (last?: StoredSecretRule) => {
      return (
        await this.#machine.query({ kind: 'list', ...query, ...(last && { after: last.prefix }) }, read)
      ).result;
    });
    return (await unlessCode(all, 'VERSION_UNSUPPORTED', 'UNKNOWN_MACHINE')) ?? [];
  }

  /**
   * Protects a prefix, or changes its readers. It encrypts all values of the prefix to them in one transaction, or changes
   * nothing. Resolves to the number of those values. For existing secrets, this client needs the identity of a former
   * reader. It needs the permission `cluster:auth`.
   *
   * @param recipients - the public keys of all readers (`age1…`)
   * @throws StoreError TOO_BUSY if a key of the prefix has changed meanwhile
   */
  async protect(prefix: Bytes, recipients: readonly string[], options: WriteOptions = {}): Promise<number> {
    options = readOptions(arguments, { call: 'protect()', at: 2, known: WRITE_OPTIONS });
    requireArgument(recipients, 'a list', 'the recipients', "secrets.protect('secrets/', ['age1…'])");
    const rule = await createRule(toKey(prefix), recipients);
    const keys = { prefix: Buffer.from(rule.prefix, 'latin1') };
    return this.protectKeys(rule, await readKeySnapshot(this.#kv, keys, callOf(options)), options);
  }

  /** @internal Like `protect`, unless the prefix differs from the snapshot. */
  async protectKeys(
    rule: SecretRule,
    { entries, revision }: KeySnapshot,
    call: WriteOptions,
  ): Promise<number> {
    if (entries.size > PROTECTED_KEYS_MAX)
      throw badRequest(
        `one transaction encrypts at most ${PROTECTED_KEYS_MAX} keys`,
        'Keep fewer keys under one protected prefix: move some to another one.',
      );
    const puts = [];
    for (const [key, { keyBytes, value }] of entries) {
      if (isSecretFor(rule, key, value)) continue;
      const plain = isEncrypted(value) ? await this.#decrypter.decrypt(key, value) : value;
      puts.push(op.put(keyBytes, await encryptSecret(rule, key, plain), { keepTtl: true }));
    }
    const keys = { prefix: Buffer.from(rule.prefix, 'latin1') };
    const { request } = new Txn(this.#channel)
      .if(keys, 'modRevision', '<', revision + 1)
      .if(keys, 'count', '=', entries.size)
      .do([op.command(SECRETS, { kind: 'protect', ...rule }), ...puts]);
    const outcome = await sendTxn(
      this.#channel,
      request as TxnRequest,
      call,
      ({ result }) => result as TxnResult,
    );
    if (outcome.kind === 'refused')
      throw refusalOf(outcome.result as SecretResult) ?? failureOf(outcome, { isKeyWrite: true });
    if (outcome.succeeded) return puts.length;
    throw new StoreError('TOO_BUSY', 'a key of the prefix has changed meanwhile', { outcome: 'not-applied' });
  }

  /** Stops protecting a prefix, which must have no keys. Resolves to false if it was not protected. */
  async unprotect(prefix: Bytes, options: WriteOptions = {}): Promise<boolean> {
    options = readOptions(arguments, { call: 'unprotect()', at: 1, known: WRITE_OPTIONS });
    const { result } = await this.#machine.command({ kind: 'unprotect', prefix: toKey(prefix) }, options);
    if (result.kind === 'done') return result.existed;
    throw refusalOf(result);
  }

  /** @internal Returns earlier values for a rollback, with the secrets of former readers encrypted to the current ones. */
  async forCurrentReaders(
    { entries }: KeySnapshot,
    current: KeySnapshot,
    read: ReadOptions,
  ): Promise<KeyValues> {
    const files = [...entries].filter(([, { value }]) => isEncrypted(value));
    const rules = files.length === 0 ? [] : await this.rules(read);
    const values = new Map<string, Pick<KeyValue, 'value' | 'expires'>>(entries);
    for (const [key, entry] of files) {
      const rule = findRule(rules, key);
      const value = rule && (await this.encryptAgain(rule, key, entry, current.entries.get(key)));
      if (value !== undefined) values.set(key, { value, expires: entry.expires });
    }
    return values;
  }

  /** @internal Returns an earlier value of a key, encrypted to the readers of its rule. */
  async encryptAgain(
    rule: StoredSecretRule,
    key: string,
    { value, modRevision }: Pick<KeyValue, 'value' | 'modRevision'>,
    current: KeyValue | undefined,
  ): Promise<Uint8Array> {
    const isCurrent = hasSecretStamp(value) || modRevision >= rule.revision;
    if (isCurrent && checkSecret(rule, key, value) === undefined) return value;
    const plain = isEncrypted(value) ? await this.#decrypter.decrypt(key, value) : value;
    // A secret that has only been encrypted again since then stays as it is.
    const opened = current && (await unlessCode(this.#decrypter.decrypt(key, current.value), 'DENIED'));
    const isSame = current !== undefined && opened !== undefined && Buffer.compare(opened, plain) === 0;
    return isSame ? current.value : encryptSecret(rule, key, plain);
  }
}

/** Returns undefined for the result of another state machine. */
function refusalOf(result: SecretResult | undefined): StoreError | undefined {
  if (result?.kind !== 'refused') return undefined;
  if (result.reason === 'overlaps')
    return badRequest(
      `the prefix overlaps ${JSON.stringify(binaryText(result.other))}`,
      'Choose a prefix beside that one.',
    );
  if (result.reason === 'not-empty')
    return badRequest('the prefix still has keys, and nothing decrypts them', 'Delete them first.');
  if (result.reason !== 'too-many-prefixes') return undefined;
  return badRequest(`at most ${SECRET_PREFIXES_MAX} prefixes are protected`, 'Unprotect another prefix.');
}
