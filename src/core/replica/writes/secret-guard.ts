import { isEncrypted } from '../../../lib/base/age-header.ts';
import { binaryText, displayText } from '../../../lib/base/binary-string.ts';
import type { Index, Term } from '../../../lib/base/flavor.ts';
import type { Command } from '../../machine/framework/command.ts';
import { type Batch, BatchReader, unpackBatch } from '../../machine/root/batch/batch-requests.ts';
import { unpackTxn } from '../../machine/root/txn/txn-batch-requests.ts';
import { TXN, type Txn } from '../../machine/root/txn/txn-requests.ts';
import { commandsIn } from '../../machine/root/txn/txn.ts';
import { type ImportKeys, MVCC } from '../../machine/store/history/mvcc-requests.ts';
import { KV, type KvCommand } from '../../machine/store/keys/kv-types.ts';
import {
  checkSecret,
  findRule,
  type SecretCommand,
  type SecretRule,
  SECRETS,
} from '../../machine/store/secrets/secret-requests.ts';
import { readRules } from '../../machine/store/secrets/secrets.ts';
import type { RecordTree } from '../../records/record-tree.ts';

type Request = Pick<Command, 'machine' | 'body'>;

/** A value that a command would bring into the log. */
interface KeyedValue {
  readonly key: string;
  readonly value: Uint8Array;
  /** For a value that is only compared: the end of the keys that it is compared with, which may be unbounded. */
  readonly compared?: { readonly to: string | undefined };
}

/** Stands for the sum of a counter, which is plaintext. */
const COUNTER = new Uint8Array();
const NO_CHANGES: readonly SecretCommand[] = [];

/**
 * On the leader, keeps the plaintext of protected prefixes out of the log.
 *
 * A command that follows an unapplied change of the rules in the log cannot be judged, since that change may still fail.
 * So writes to a changing prefix are refused as busy until it is applied.
 */
export class SecretGuard {
  #rules: readonly SecretRule[] = [];
  #changing: readonly string[] = [];
  /** An index at or after the last change; Infinity until that is appended. */
  #changingUntil: Index = Infinity;
  /** The term in which the rules were read. Within a term, only the commands that pass this guard change them. */
  #term: Term | undefined;
  /** Marks the first byte of each protected prefix. */
  readonly #firstBytes = new Uint8Array(256);

  /** Call it before the commands of a turn are checked, with the state of a leader that has applied all earlier terms. */
  refresh(tree: RecordTree, term: Term, applied: Index, lastIndex: Index): void {
    if (term === this.#term) {
      if (this.#changing.length === 0) return;
      this.#changingUntil = Math.min(this.#changingUntil, lastIndex);
      if (applied < this.#changingUntil) return;
    }
    this.#term = term;
    this.#changing = [];
    this.load(tree);
  }

  /** Reads the rules of a state. */
  load(tree: RecordTree): void {
    this.#rules = readRules(tree.space(SECRETS));
    this.#firstBytes.fill(0);
    for (const { prefix } of this.#rules) this.#firstBytes[prefix.charCodeAt(0)] = 1;
  }

  /** Whether a command may need the other methods. It creates no object for the packed puts of a batch. */
  concerns(request: Request): boolean {
    const { machine, body } = request;
    if (this.#changing.length > 0) return true;
    if (machine !== KV) return this.#rules.length > 0 || changesIn(request).length > 0;
    if (this.#rules.length === 0) return false;
    const command = body as KvCommand | Batch;
    if (command.kind !== 'batch') return this.#isProtected(command);
    const { bytes, others } = command;
    for (const reader = new BatchReader(command); reader.next();) {
      const { keyFrom, keyTo } = reader;
      const mayMatch = this.#firstBytes[bytes[keyFrom] ?? 0] === 1;
      if (mayMatch && findRule(this.#rules, binaryText(bytes, keyFrom, keyTo)) !== undefined) return true;
    }
    return others.some((other) => this.#isProtected(other));
  }

  #isProtected({ key }: { readonly kind: string; readonly key?: string }): boolean {
    if (key === undefined || this.#firstBytes[key.charCodeAt(0)] !== 1) return false;
    return findRule(this.#rules, key) !== undefined;
  }

  /** Returns why a command must wait; undefined if it need not. A change of the rules brings its own rule. */
  checkBusy(request: Request): string | undefined {
    if (this.#changing.length === 0) return undefined;
    const own = changesIn(request).flatMap((change) => (change.kind === 'protect' ? change.prefix : []));
    const prefixes = this.#changing.filter((prefix) => !own.includes(prefix));
    const isChanging = valuesIn(request).some((each) => prefixes.some((prefix) => touches(each, prefix)));
    return isChanging ? 'the readers of this protected prefix are changing' : undefined;
  }

  /** Returns why a command may not enter the log; undefined if it may. */
  checkValues(request: Request): string | undefined {
    const own = changesIn(request).filter((change) => change.kind === 'protect');
    for (const each of valuesIn(request)) {
      const { key, value, compared } = each;
      // Neither ciphertext nor an empty value, with which some clients test for existence, reveals a secret.
      if (compared !== undefined && (value.length === 0 || isEncrypted(value))) continue;
      const isTouched = ({ prefix }: SecretRule): boolean => touches(each, prefix);
      const rule =
        own.find(isTouched) ?? (compared ? this.#rules.find(isTouched) : findRule(this.#rules, key));
      const problem =
        rule && (compared ? 'compare its revision, and not its value' : checkSecret(rule, key, value));
      if (problem !== undefined) return `the key ${JSON.stringify(displayText(key))} is secret: ${problem}`;
    }
    return undefined;
  }

  /** Notes a command that has passed all checks. */
  admit(request: Request): void {
    const prefixes = changesIn(request).map(({ prefix }) => prefix);
    if (prefixes.length === 0) return;
    this.#changing = [...new Set([...this.#changing, ...prefixes])];
    this.#changingUntil = Infinity;
  }
}

function touches({ key, compared }: KeyedValue, prefix: string): boolean {
  if (key.startsWith(prefix)) return true;
  return compared !== undefined && key < prefix && (compared.to === undefined || compared.to > prefix);
}

function changesIn(request: Request): readonly SecretCommand[] {
  if (request.machine === SECRETS) return [request.body as SecretCommand];
  if (request.machine !== TXN) return NO_CHANGES;
  return commandsIn(request).flatMap(({ machine, body }) =>
    machine === SECRETS ? (body as SecretCommand) : [],
  );
}

/** Returns every value that a command has for a key: in both branches of a transaction, and in its comparisons. */
function valuesIn({ machine, body }: Request, found: KeyedValue[] = []): readonly KeyedValue[] {
  const command = body as KvCommand | Batch | Txn | ImportKeys;
  if (machine === MVCC && command.kind === 'import') found.push(...command.keys);
  else if (machine === TXN && command.kind === 'txn') {
    const { compare, success, failure } = unpackTxn(command);
    for (const each of compare) {
      if (each.target !== 'value') continue;
      const [key, to] = 'key' in each ? [each.key, `${each.key}\0`] : [each.from, each.to];
      found.push({ key, value: each.than, compared: { to } });
    }
    for (const each of [...success, ...failure])
      valuesIn({ machine: each.kind === 'txn' ? TXN : KV, body: each }, found);
  } else if (machine === KV) {
    if (command.kind === 'batch')
      for (const each of unpackBatch(command)) valuesIn({ machine, body: each }, found);
    if (command.kind === 'add') found.push({ key: command.key, value: COUNTER });
    if ('value' in command) found.push({ key: command.key, value: command.value });
    if ('expect' in command && command.expect?.value !== undefined)
      found.push({ key: command.key, value: command.expect.value, compared: { to: `${command.key}\0` } });
  }
  return found;
}
