import { STEP_RECORDS_MAX } from '../../../../core/machine/features/collection/collection-limits.ts';
import { COLLECTIONS } from '../../../../core/machine/features/collection/collection-requests.ts';
import type {
  CollectionCommand,
  CollectionDefinition,
  CollectionQuery,
  CollectionQueryResult,
  CollectionResult,
  WriteDocument,
} from '../../../../core/machine/features/collection/collection-types.ts';
import {
  TXN,
  type TxnComparison,
  type TxnOperation,
  type TxnResult,
} from '../../../../core/machine/root/txn/txn-requests.ts';
import type { Random } from '../../../../lib/base/random.ts';
import { SeededRandom } from '../../../../lib/base/seeded-random.ts';
import type { CallRecord, SimulatedResponse, SimulatedCall } from '../../calls.ts';
import { checkCollectionHistory } from '../../checkers/collection/collection-history.ts';
import { checkCollectionReads, type ViewRead } from '../../checkers/collection/collection-reads.ts';
import { checkRacingInserts } from '../../checkers/collection/racing-inserts.ts';
import type { CommittedHistory } from '../../monitors/reference.ts';
import { Coverage } from '../../reports/coverage.ts';
import { awkwardJsonText, awkwardValue } from '../awkward-text.ts';
import { drawReadKind, type Submit, type Workload } from '../workload.ts';
import {
  ACCOUNTS,
  ACCOUNTS_DEFINITION,
  ADDED_INDEXES,
  NEW_DEFINITION,
  OLD_DEFINITION,
  type Ticket,
  TICKET_KEYS,
  TICKETS,
  type View,
  VIEWS,
} from './tickets.ts';

/** Number of tickets: enough for four steps of a backfill; see `ADDED_INDEXES`. */
const TICKETS_MAX = 110;
const STEP_TICKETS = Math.ceil(STEP_RECORDS_MAX / ADDED_INDEXES.length);
const RACERS = 3;
const PAGES_MAX = 4;
const TTL_MAX_MS = 8_000;

/** The clients of one release of an application. */
interface Deployment {
  readonly definition: CollectionDefinition;
  /** Id of the collection to which the definition was applied. */
  id: number | undefined;
}

type Page = Extract<CollectionQueryResult, { readonly kind: 'page' }>;

/**
 * An old and a new deployment that write and read the same tickets. The new one adds indexes, repairs the documents that
 * make them fail, and is rolled back and deployed again. Other clients race to insert accounts with one e-mail address.
 */
export class CollectionWorkload implements Workload {
  readonly name = 'collections';
  /** Where `check` counts the situations that it finds in the log. */
  coverage: Coverage = new Coverage();
  /** Called when the new deployment has added its indexes. */
  onDeployed: (() => void) | undefined;
  /** Whether the faults have stopped. No backfill begins after that, since it would prove less. */
  isCalm: () => boolean = () => false;
  readonly #old: Deployment = { definition: OLD_DEFINITION, id: undefined };
  readonly #new: Deployment = { definition: NEW_DEFINITION, id: undefined };
  readonly #reads: ViewRead[] = [];
  #isImported = false;
  #isDeployed = false;
  /** Whether an import, a deployment or a drop is in progress. */
  #isAdministering = false;
  #sequence = 0;

  next(random: Random, submit: Submit): void {
    if (this.isCalm()) return;
    const choice = random.integer(1, 100);
    if (!this.#isAdministering) {
      if (!this.#isImported) return this.#import(random, submit);
      if (!this.#isDeployed) return this.#deploy(random, submit);
      if (choice <= 6) return this.#drop(random, submit);
    }
    if (choice === 45) this.#deleteSpan(random, submit);
    else if (choice > 40 && choice < 45) this.#insertMany(random, submit);
    else if (choice > 34 && choice <= 40 && this.#isDeployed) this.#signUp(random, submit);
    else if (choice <= 40) this.#write(random, submit);
    else if (choice <= 58) this.#race(submit);
    else if (choice <= 76) this.#transact(random, submit);
    else if (choice <= 88) this.#scan(random, submit);
    else this.#repair(random, submit);
  }

  check({
    calls,
    reference,
  }: {
    readonly calls: readonly CallRecord[];
    readonly reference: CommittedHistory;
  }): void {
    checkRacingInserts(calls, reference.tree, this.coverage);
    checkCollectionReads(this.#reads, checkCollectionHistory(reference, this.coverage), this.coverage);
  }

  #import(random: Random, submit: Submit): void {
    const writes = Array.from({ length: TICKETS_MAX }, (_, at): CollectionCommand => {
      const id = at + 1;
      const write = writeOf('replace', { ...drawTicket(random, id), email: `u${id}`, nick: `n${id}` });
      return at === 0 ? { ...write, definition: OLD_DEFINITION } : write;
    });
    this.#administer(submit, txn(writes), () => {
      this.#isImported = true;
      this.next(random, submit);
    });
  }

  /** Adds the new indexes, as `ready()` or the first write does. Writes follow at once, to overlap the backfill. */
  #deploy(random: Random, submit: Submit): void {
    const definition = NEW_DEFINITION;
    const body: CollectionCommand = random.chance(0.5)
      ? { kind: 'define', collection: TICKETS, definition }
      : { ...drawWrite(random, drawId(random)), definition };
    this.#administer(submit, command(body), () => {
      this.#isDeployed = true;
      if (this.isCalm()) return;
      this.onDeployed?.();
      for (let writes = 0; writes < 3; writes++) this.#write(random, submit);
      this.#signUp(random, submit);
    });
  }

  /** Drops one of the new indexes, all of them, or the collection. */
  #drop(random: Random, submit: Submit): void {
    const choice = random.integer(1, 10);
    const dropped = choice <= 2 ? [random.pick(ADDED_INDEXES.slice(0, 5))] : ADDED_INDEXES;
    const drops = dropped.map(
      ({ name }) => ({ kind: 'drop-index', collection: TICKETS, index: name }) as const,
    );
    const call = choice === 10 ? command({ kind: 'drop', collection: TICKETS }) : txn(drops);
    this.#administer(submit, call, () => {
      this.#isDeployed = false;
      if (choice === 10) this.#isImported = false;
    });
  }

  #administer(submit: Submit, call: SimulatedCall, succeeded: () => void): void {
    this.#isAdministering = true;
    submit(call, (response) => {
      this.#isAdministering = false;
      const result = resultOf<CollectionResult | TxnResult>(response);
      if (result !== undefined && result.kind !== 'refused') succeeded();
    });
  }

  /** Changes one ticket, or several with consecutive keys. These often lie around a position of a backfill's cursor. */
  #write(random: Random, submit: Submit): void {
    const first = random.chance(0.3) ? random.integer(1, 3) * STEP_TICKETS - 1 : drawId(random);
    if (random.chance(0.4))
      return submit(txn([0, 1, 2, 3, 4].map((at) => drawChange(random, first + at, ['merge', 'replace']))));
    const change = drawChange(random, first, ['insert', 'merge', 'merge', 'replace']);
    if (change.kind !== 'write') return submit(command(change));
    const deployment = this.#isDeployed && random.chance(0.3) ? this.#new : this.#old;
    const { id, definition } = deployment;
    submit(command(id === undefined ? { ...change, definition } : { ...change, id }), (response) => {
      const result = resultOf<CollectionResult>(response);
      if (result?.kind === 'written') deployment.id = result.id;
      if (result?.kind === 'refused' && result.reason === 'undefined') deployment.id = undefined;
    });
  }

  /** The new deployment gives a ticket an address that another probably has, in whatever state its unique index is. */
  #signUp(random: Random, submit: Submit): void {
    const write = writeOf('merge', { id: drawId(random), email: `u${drawId(random)}` });
    const first = { ...writeOf('merge', { id: drawId(random) }), definition: NEW_DEFINITION };
    submit(random.chance(0.5) ? command({ ...write, definition: NEW_DEFINITION }) : txn([first, write]));
  }

  #insertMany(random: Random, submit: Submit): void {
    const documents = Array.from(
      { length: random.integer(1, 4) },
      () => drawWrite(random, drawId(random)).document,
    );
    const mode = random.pick(['insert', 'replace', 'replace'] as const);
    submit(
      command({ kind: 'insert-many', collection: TICKETS, mode, definition: OLD_DEFINITION, documents }),
    );
  }

  /** The tickets are then imported again, since backfills need them. */
  #deleteSpan(random: Random, submit: Submit): void {
    submit(command({ kind: 'delete-span', ...random.pick(VIEWS).span }), () => {
      if (!this.#isAdministering && !this.isCalm()) this.#import(random, submit);
    });
  }

  #race(submit: Submit): void {
    const email = `r${this.#sequence}`;
    for (let racer = 0; racer < RACERS; racer++) {
      const write = writeOf('insert', { id: ++this.#sequence, email });
      submit(command({ ...write, collection: ACCOUNTS, definition: ACCOUNTS_DEFINITION }));
    }
  }

  /** Reads a view, and writes a ticket and a key if the view is unchanged. Often another client changes it meanwhile. */
  #transact(random: Random, submit: Submit): void {
    const view = random.pick(VIEWS);
    this.#read(random, submit, { view, limit: 1_000, reverse: false }, view.span, (tickets, _, revision) => {
      const commit = (): void => {
        const compare = { target: 'documents', ...view.span, count: tickets.length, revision } as const;
        const put = {
          kind: 'put',
          key: TICKET_KEYS + random.integer(1, 3),
          value: new Uint8Array(1),
        } as const;
        submit(txn([drawChange(random, drawId(random), ['insert', 'merge'])], [compare], [put]));
      };
      if (tickets.length === 0 || random.chance(0.5)) return commit();
      submit(command(drawChange(random, random.pick(tickets).id, ['merge'])), commit);
    });
  }

  /** Reads several pages by cursor. Sometimes the ticket at the cursor changes between two pages. */
  #scan(random: Random, submit: Submit): void {
    const query = { view: random.pick(VIEWS), limit: random.integer(1, 8), reverse: random.chance(0.5) };
    const readPage = (span: View['span'], after: Ticket | undefined, left: number): void =>
      this.#read(random, submit, { ...query, after }, span, (tickets, { last }) => {
        const end = tickets.at(-1);
        if (last === undefined || end === undefined || left === 1) return;
        if (random.chance(0.3)) submit(command(drawChange(random, end.id, ['merge'])));
        readPage(query.reverse ? { ...span, to: last } : { ...span, from: `${last}\0` }, end, left - 1);
      });
    readPage(query.view.span, undefined, PAGES_MAX);
  }

  #read(
    random: Random,
    submit: Submit,
    read: Omit<ViewRead, 'index' | 'result'>,
    span: View['span'],
    done: (tickets: readonly Ticket[], page: Page, revision: number) => void,
  ): void {
    const body: CollectionQuery = { kind: 'page', ...span, limit: read.limit, reverse: read.reverse };
    submit({ kind: 'query', machine: COLLECTIONS, body, ...drawReadKind(random) }, (response) => {
      if (response.kind !== 'ok') return;
      const result = response.result as CollectionQueryResult;
      this.#reads.push({ ...read, index: response.index, result });
      if (result.kind === 'page') done(JSON.parse(result.documents) as Ticket[], result, response.revision);
    });
  }

  /** Corrects the tickets that failed indexes name, and builds these indexes again. */
  #repair(random: Random, submit: Submit): void {
    const body: CollectionQuery = { kind: 'describe', collection: TICKETS };
    submit({ kind: 'query', machine: COLLECTIONS, body, ...drawReadKind(random) }, (response) => {
      const result = resultOf<CollectionQueryResult>(response);
      const indexes = result?.kind === 'describe' ? (result.status?.indexes ?? []) : [];
      if (indexes.every(({ state }) => state === 'ready')) return;
      const backfilled = indexes.find(({ state }) => state === 'building')?.backfilled;
      const define = {
        kind: 'define',
        collection: TICKETS,
        definition: NEW_DEFINITION,
        retry: true,
      } as const;
      const retry = (): void =>
        submit(command(backfilled === undefined ? define : { ...define, backfilled }));
      const named = indexes.flatMap(({ violations }) => violations);
      const ids = named.flatMap((each) => ('other' in each ? [each.key, each.other] : [each.key]));
      const writes = ids.map((id) =>
        writeOf('merge', { id: Number(id), email: `u${id}`, nick: `n${id}`, owner: { name: 'bob' } }),
      );
      if (writes.length === 0) retry();
      else submit(txn(writes), retry);
    });
  }
}

function drawId(random: Random): number {
  return random.integer(1, TICKETS_MAX);
}

function drawChange(random: Random, id: number, modes: readonly WriteDocument['mode'][]): CollectionCommand {
  if (random.chance(0.15)) return { kind: 'delete', collection: TICKETS, keyField: 'id', key: id };
  if (random.chance(0.1))
    return {
      kind: 'increment',
      collection: TICKETS,
      keyField: 'id',
      key: id,
      field: 'due',
      by: 1,
      initial: 0,
      max: 4,
    };
  return drawWrite(random, id, random.pick(modes));
}

function drawWrite(random: Random, id: number, mode: WriteDocument['mode'] = 'replace'): WriteDocument {
  const ticket = {
    ...drawTicket(random, id),
    email: random.chance(0.1) ? null : `u${random.chance(0.08) ? drawId(random) : id}`,
    nick: `${random.pick(['n', 'N'])}${random.chance(0.04) ? drawId(random) : id}`,
    // An index without `each` cannot hold a list.
    ...(random.chance(0.02) && { owner: { name: [] } }),
  };
  const ttl = random.chance(0.15) && { ttlMs: random.pick([0, 20, random.integer(1, TTL_MAX_MS)]) };
  if (mode !== 'merge') return { ...writeOf(mode, ticket), ...ttl };
  const patch = Object.fromEntries(Object.entries(ticket).filter(() => random.chance(0.5)));
  const unset = random.chance(0.15) && {
    unset: [[random.pick(['email', 'rank', 'owner', 'tags', 'due', 'hidden'])]],
  };
  return { ...writeOf(mode, { ...patch, id }), ...unset, ...ttl };
}

function drawTicket(random: Random, id: number): Ticket {
  return {
    id,
    status: random.pick(['open', 'done', 'new']),
    rank: random.chance(0.05) ? null : random.integer(-10, 10) / 2,
    ...(random.chance(0.4) && {
      owner: random.pick([
        { name: 'ann' },
        { name: awkwardJsonText(new SeededRandom(id), `anna ${1000 + id}`) },
        { team: awkwardValue(new SeededRandom(id), 1) },
      ]),
    }),
    ...(random.chance(0.3) && { tags: random.pick([[], ['a'], ['b', 'a'], ['a', 'c', 'a']]) }),
    ...(random.chance(0.5) && { due: random.pick([null, 1, 2, 3]) }),
    ...(random.chance(0.2) && { hidden: random.pick([true, null]) }),
  };
}

function writeOf(mode: WriteDocument['mode'], ticket: Ticket): WriteDocument {
  return { kind: 'write', collection: TICKETS, mode, document: JSON.stringify(ticket) };
}

function command(body: CollectionCommand): SimulatedCall {
  return { kind: 'command', machine: COLLECTIONS, body };
}

function txn(
  commands: readonly CollectionCommand[],
  compare: readonly TxnComparison[] = [],
  keys: readonly TxnOperation[] = [],
): SimulatedCall {
  const success = [...keys, ...commands.map((body) => ({ kind: 'command', machine: COLLECTIONS, body }))];
  return { kind: 'command', machine: TXN, body: { kind: 'txn', compare, success, failure: [] } };
}

function resultOf<Result>(response: SimulatedResponse): Result | undefined {
  return response.kind === 'ok' ? (response.result as Result) : undefined;
}
