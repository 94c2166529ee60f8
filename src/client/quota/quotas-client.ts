import {
  type KeyLimits,
  type KeyQuota,
  QUOTA_REQUESTS,
  type QuotaCommand,
  type QuotaRefusal,
  type RequestQuota,
  type RequestsOf,
} from '../../core/machine/store/quota/quota-requests.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { readSettings, readUntypedFields } from '../../lib/base/read-fields.ts';
import { readOptions } from '../../lib/base/read-options.ts';
import { requireArgument } from '../../lib/base/require-argument.ts';
import { type Bytes, binaryText, toBinary } from '../bytes.ts';
import { READ_OPTIONS, WRITE_OPTIONS } from '../calls/option-rules.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { builtInMachineClient } from '../machine-client.ts';
import type { CallOptions, ReadOptions, WriteOptions } from '../options.ts';

/** Who a request rate limit applies to: one user, or all users with a role together. */
export type RequestSource = { readonly user: string } | { readonly role: string };

/** All quotas of a cluster. */
export interface QuotaList {
  /** Key quotas, with the prefix as text and the current usage. */
  readonly keys: readonly KeyQuota[];
  readonly requests: readonly RequestQuota[];
}

/** Manages storage quotas for keys and rate limits for users. */
export class QuotasClient {
  readonly #machine;

  constructor(channel: ClusterChannel) {
    this.#machine = builtInMachineClient(channel, QUOTA_REQUESTS);
  }

  /**
   * Sets a combined quota for all keys with a prefix, replacing any earlier quota for that prefix. A put that exceeds
   * it is rejected with NO_SPACE. If many keys already exist, the quota takes effect once they have been counted.
   */
  async set(prefix: Bytes, quota: KeyLimits, options: WriteOptions = {}): Promise<void> {
    options = readOptions(arguments, { call: 'set()', at: 2, known: WRITE_OPTIONS });
    const limits = readSettings(quota, {
      call: 'set()',
      argument: 'quota',
      known: { keysMax: true, bytesMax: true },
    });
    await this.#command({ kind: 'limit-keys', prefix: toBinary(prefix), ...limits }, options);
  }

  /** Removes the quota of a prefix. Resolves to whether there was one. */
  async delete(prefix: Bytes, options: WriteOptions = {}): Promise<boolean> {
    options = readOptions(arguments, { call: 'delete()', at: 1, known: WRITE_OPTIONS });
    return this.#command({ kind: 'free-keys', prefix: toBinary(prefix) }, options);
  }

  /** Sets a rate limit: the requests per second that each node accepts from `source`. Excess requests get TOO_BUSY. */
  async setRequests(source: RequestSource, perSecond: number, options: WriteOptions = {}): Promise<void> {
    options = readOptions(arguments, { call: 'setRequests()', at: 2, known: WRITE_OPTIONS });
    await this.#command({ kind: 'limit-requests', ...toRequestsOf(source), perSecond }, options);
  }

  /** Removes a rate limit. Resolves to whether there was one. */
  async deleteRequests(source: RequestSource, options: WriteOptions = {}): Promise<boolean> {
    options = readOptions(arguments, { call: 'deleteRequests()', at: 1, known: WRITE_OPTIONS });
    return this.#command({ kind: 'free-requests', ...toRequestsOf(source) }, options);
  }

  async list(options: ReadOptions = {}): Promise<QuotaList> {
    options = readOptions(arguments, { call: 'list()', at: 0, known: READ_OPTIONS });
    const { keys, requests } = (await this.#machine.query({ kind: 'list' }, options)).result;
    return { keys: keys.map((quota) => ({ ...quota, prefix: binaryText(quota.prefix) })), requests };
  }

  /** Sends a quota command. Resolves to true only if the command removed an existing quota. */
  async #command(command: QuotaCommand, options: CallOptions): Promise<boolean> {
    const { result } = await this.#machine.command(command, options);
    if (result.kind === 'refused') throw REFUSALS[result.reason]('name' in command ? command.name : '');
    return result.kind === 'freed' && result.existed;
  }
}

function toRequestsOf(source: RequestSource): RequestsOf {
  requireArgument(source, 'an object', 'the source of requests', "quotas.setRequests({ user: 'ann' }, 100)");
  const known = 'user' in source && source.user !== undefined ? { user: true } : { role: true };
  source = readUntypedFields(source, { call: 'a rate limit', argument: 'source', known }) as RequestSource;
  return 'user' in source ? { of: 'user', name: source.user } : { of: 'role', name: source.role };
}

const REFUSALS: Readonly<Record<QuotaRefusal, (name: string) => StoreError>> = {
  'too-many-quotas': () =>
    new StoreError('NO_SPACE', 'the cluster has reached its limit of quotas', {
      advice: 'Delete some, or set one for a shorter prefix or a role.',
    }),
  'unknown-user': (name) =>
    new StoreError('BAD_REQUEST', `there is no user ${name}`, {
      advice: '`npx kvorum user list` shows the users.',
    }),
  'unknown-role': (name) =>
    new StoreError('BAD_REQUEST', `there is no role ${name}`, {
      advice: '`npx kvorum role list` shows the roles.',
    }),
};
