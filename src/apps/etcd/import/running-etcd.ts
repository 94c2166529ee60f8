import type { IncomingMessage } from 'node:http';
import { StoreError } from '../../../lib/base/errors.ts';
import { sendRequest } from '../../../lib/process/send-request.ts';
import { type Draft, type Message, MESSAGES, type MessageName } from '../messages/messages.ts';
import { type EtcdSource, leftOutOf } from './etcd-source.ts';

const PAGE_SIZE = 1_000;
const ALL_KEYS = { key: Buffer.from('\0'), range_end: Buffer.from('\0') };

/** gRPC code of a server that is stopping or has no leader. */
const UNAVAILABLE = 14;

/** Last line of a stream that has failed. */
interface StreamError {
  /** The gRPC code up to etcd 3.5. */
  readonly grpc_code?: number;
  readonly code?: number;
  readonly message: string;
}

/** How to connect to an etcd server. */
export interface EtcdAccess {
  /** Client URL, such as `https://10.0.0.1:2379`. */
  readonly url: string;
  readonly tls?: { readonly ca?: Buffer; readonly cert?: Buffer; readonly key?: Buffer };
  /** User name and password. */
  readonly login?: readonly [string, string];
}

/** Changes up to one revision. */
export interface EtcdChange {
  readonly revision: number;
  readonly events: readonly Message<'Event'>[];
}

/** An error response from etcd, with etcd's own message. */
export class EtcdRefusal extends Error {}

/** Reads a running etcd through its JSON gateway. */
export class RunningEtcd implements EtcdSource {
  readonly #access: EtcdAccess;
  #token: string | undefined;
  /** etcd's cluster id. */
  clusterId = 0n;
  revision = 0;
  leases: ReadonlyMap<bigint, number> = new Map();
  leftOut: readonly string[] = [];

  private constructor(access: EtcdAccess) {
    this.#access = access;
  }

  /**
   * Connects to etcd and reads its cluster id, revision, leases, and numbers of users and roles. `entries` reads the keys.
   *
   * @throws StoreError UNREACHABLE
   * @throws EtcdRefusal
   */
  static async open(access: EtcdAccess): Promise<RunningEtcd> {
    const etcd = new RunningEtcd(access);
    await etcd.#logIn();
    const { clusterId, revision, leases } = await etcd.readState();
    etcd.clusterId = clusterId;
    etcd.revision = revision;
    etcd.leases = leases;
    const { roles } = await etcd
      .#request('auth/role/list', 'EmptyRequest', {}, 'AuthRolesResponse')
      .catch(() => ({ roles: [] }));
    const { users } = await etcd
      .#request('auth/user/list', 'EmptyRequest', {}, 'AuthUserListResponse')
      .catch(() => ({ users: [] }));
    etcd.leftOut = leftOutOf({ user: users.length, role: roles.length });
    return etcd;
  }

  /** The address is included, because single members with default settings all have the same cluster id. */
  get name(): string {
    return `${this.clusterId} ${new URL(this.#access.url).origin}`;
  }

  /** Reads etcd's cluster id, current revision and current leases. */
  async readState(signal?: AbortSignal): Promise<Pick<RunningEtcd, 'clusterId' | 'revision' | 'leases'>> {
    const first = { key: ALL_KEYS.key, keys_only: true };
    const { header } = await this.#request('kv/range', 'RangeRequest', first, 'RangeResponse', signal);
    const listed = await this.#request('lease/leases', 'EmptyRequest', {}, 'LeaseLeasesResponse', signal);
    const leases = new Map<bigint, number>();
    for (const { ID } of listed.leases) {
      const seconds = this.leases.get(ID) ?? (await this.leaseTtlOf(ID));
      if (seconds > 0) leases.set(ID, seconds);
    }
    return { clusterId: header?.cluster_id ?? 0n, revision: header?.revision ?? 0, leases };
  }

  async #logIn(): Promise<void> {
    const [name, password = ''] = this.#access.login ?? [];
    if (name === undefined) return;
    this.#token = undefined;
    const login = { name, password };
    const { token } = await this.#request(
      'auth/authenticate',
      'AuthenticateRequest',
      login,
      'AuthenticateResponse',
    );
    this.#token = token;
  }

  /** Returns the TTL of a lease in seconds; 0 if it has expired. */
  async leaseTtlOf(ID: bigint): Promise<number> {
    const body = { ID };
    return (
      await this.#request('lease/timetolive', 'LeaseTimeToLiveRequest', body, 'LeaseTimeToLiveResponse')
    ).grantedTTL;
  }

  async *entries(): AsyncGenerator<Message<'KeyValue'>, void, undefined> {
    let { key } = ALL_KEYS;
    for (let more = true; more;) {
      const body = { ...ALL_KEYS, key, limit: PAGE_SIZE, revision: this.revision };
      const page = await this.#request('kv/range', 'RangeRequest', body, 'RangeResponse');
      yield* page.kvs;
      key = Buffer.concat([page.kvs.at(-1)?.key ?? key, Buffer.alloc(1)]);
      ({ more } = page);
    }
  }

  /**
   * Yields all changes after a revision, until the signal is aborted. If the connection closes, it throws; call it again.
   */
  async *changes(after: number, signal: AbortSignal): AsyncGenerator<EtcdChange, void, undefined> {
    // The token may have expired since the last request.
    await this.#logIn();
    const create_request = { ...ALL_KEYS, start_revision: after + 1 };
    const response = await this.#send('watch', 'WatchRequest', { create_request }, signal);
    if (response.statusCode !== 200) throw this.#failure(await this.#textOf(response), response.statusCode);
    let rest = '';
    for await (const chunk of this.#chunksOf(response)) {
      const lines = chunk.split('\n');
      lines[0] = `${rest}${lines[0]}`;
      rest = lines.pop() ?? '';
      // All changes that have arrived are yielded together, so that they are written in batches.
      const events = lines.flatMap((line) => this.#eventsIn(line));
      // A response's header has etcd's current revision, which may be later than its events.
      const revision = events.at(-1)?.kv?.mod_revision;
      if (revision !== undefined) yield { revision, events };
    }
    if (rest !== '') this.#eventsIn(rest);
    throw unreachable(this.#access.url, { message: 'it closed the watch' });
  }

  #eventsIn(line: string): readonly Message<'Event'>[] {
    const { result, error } = JSON.parse(line) as { readonly result?: unknown; readonly error?: StreamError };
    if (error !== undefined && (error.grpc_code ?? error.code) === UNAVAILABLE)
      throw unreachable(this.#access.url, error);
    if (error !== undefined) throw new EtcdRefusal(error.message);
    const { events, canceled, cancel_reason, compact_revision } = MESSAGES.WatchResponse.fromJson(result);
    if (compact_revision > 0)
      throw new EtcdRefusal('it has compacted changes that were not imported yet: run the import again');
    if (canceled) throw new EtcdRefusal(`it canceled the watch: ${cancel_reason}`);
    return events;
  }

  async #request<Request extends MessageName, Response extends MessageName>(
    path: string,
    request: Request,
    body: Draft<Request>,
    responseName: Response,
    signal?: AbortSignal,
  ): Promise<Message<Response>> {
    let response = await this.#send(path, request, body, signal);
    if (response.statusCode === 401 && this.#token !== undefined) {
      response.resume();
      await this.#logIn();
      response = await this.#send(path, request, body, signal);
    }
    const text = await this.#textOf(response);
    if (response.statusCode !== 200) throw this.#failure(text, response.statusCode);
    return MESSAGES[responseName].fromJson(JSON.parse(text));
  }

  #failure(text: string, status: number | undefined): Error {
    const message = errorMessageOf(text, status);
    return status === 503 ? unreachable(this.#access.url, { message }) : new EtcdRefusal(message);
  }

  async #textOf(response: IncomingMessage): Promise<string> {
    let text = '';
    for await (const chunk of this.#chunksOf(response)) text += chunk;
    return text;
  }

  async *#chunksOf(response: IncomingMessage): AsyncGenerator<string, void, undefined> {
    try {
      yield* response.setEncoding('utf8') as AsyncIterable<string>;
    } catch (error) {
      throw unreachable(this.#access.url, error as Error);
    }
  }

  #send<Request extends MessageName>(
    path: string,
    request: Request,
    body: Draft<Request>,
    signal?: AbortSignal,
  ): Promise<IncomingMessage> {
    const { url, tls } = this.#access;
    const address = new URL(`/v3/${path}`, url);
    const headers = {
      'content-type': 'application/json',
      ...(this.#token !== undefined && { authorization: this.#token }),
    };
    const json = (MESSAGES[request] as { toJson(message: unknown): unknown }).toJson(body);
    const options = { url: address, method: 'POST', headers, body: JSON.stringify(json), ...tls, signal };
    return sendRequest(options).catch((cause: Error) => Promise.reject(unreachable(url, cause)));
  }
}

function unreachable(url: string, cause: { readonly message: string }): StoreError {
  const advice = "Give etcd's client URL, and check that etcd is running.";
  return new StoreError('UNREACHABLE', `etcd does not respond at ${url}: ${cause.message}`, {
    advice,
    cause,
  });
}

function errorMessageOf(text: string, status: number | undefined): string {
  try {
    const { message, error } = JSON.parse(text) as { readonly message?: string; readonly error?: string };
    return message ?? error ?? text;
  } catch {
    return `it responded with status ${status}: ${text.slice(0, 200)}`;
  }
}
