import { QUEUES } from '../../../../src/core/machine/features/queue/queue-requests.ts';
import type {
  QueueCommand,
  QueueQueryResult,
  QueueReceipt,
  QueueResult,
} from '../../../../src/core/machine/features/queue/queue-types.ts';
import { findRun } from '../../../../src/core/machine/features/queue/run-history.ts';
import type { RecordStep, StoredStep } from '../../../../src/core/machine/features/queue/step-types.ts';
import { SINCE } from '../../../../src/core/machine/framework/since.ts';
import type { TxnResult } from '../../../../src/core/machine/root/txn/txn-requests.ts';
import { fromKvRow, type KvRow } from '../../../../src/core/machine/store/keys/kv-records.ts';
import type { Random } from '../../../../src/lib/base/random.ts';
import type { SimulatedResponse, SimulatedCall } from '../../../../src/testing/simulation/calls.ts';
import { machineRecords } from '../../../../src/testing/simulation/machine-records.ts';
import { claim } from '../../../../src/testing/simulation/violation.ts';
import { awkwardKey } from '../../../../src/testing/simulation/workloads/awkward-text.ts';
import type { FinishedRun, Submit, Workload } from '../../../../src/testing/simulation/workloads/workload.ts';
import type { World } from '../../../../src/testing/simulation/world.ts';

const NAME = 'workflows';
const QUEUE = 'flows';
/** Prefix of the keys that a workflow's effects write: `flow/<id>/<effect>`. */
const EFFECTS = 'flow/';
const WORKFLOWS_MAX = 40;
const WORKERS = 3;
const FINISH_MS = 1_500;
const WAIT_MS = 3_000;
const POLL_INTERVAL_MS = 400;
/** Steps that have a compensation. */
const UNDOABLE: readonly string[] = ['reserve', 'card', 'wallet'];
const EMPTY = new Uint8Array();

/**
 * Workflows that reserve, charge a card or else a wallet, wait for a signal, and then ship or undo. They are sent repeatedly
 * under a custom ID, and some are cancelled. Their workers crash and stall past their visibility timeout, and some are of
 * release 0.13. Each workflow must finish or be undone, with each effect once and in order, and as its history says.
 */
export class WorkflowWorkload implements Workload {
  readonly name = 'workflow';
  /** The id that each custom ID has got. */
  readonly #ids = new Map<string, number>();
  /** Workflows whose signal was accepted. */
  readonly #paid = new Set<number>();
  /** Workflows whose cancellation was accepted. */
  readonly #cancelled = new Set<number>();
  #named = 0;
  #sent = 0;
  /** Sends that have got a response. */
  #responded = 0;
  /** Whether the store is full, or some nodes run a release without steps. */
  #isBlocked = false;

  next(random: Random, submit: Submit): void {
    if (!random.chance(0.1)) return;
    if (this.#named < WORKFLOWS_MAX && random.chance(0.4))
      return this.#send(awkwardKey('order-', ++this.#named).slice(0, 100), submit);
    if (this.#ids.size === 0) return;
    const [customId, id] = random.pick([...this.#ids].slice(-3));
    const address = random.chance(0.5) ? { queue: QUEUE, id } : { queue: QUEUE, customId };
    if (random.chance(0.2)) return this.#send(customId, submit);
    const [key, body, accepted] = random.chance(0.3)
      ? [`cancel/${id}`, { kind: 'cancel', ...address } as const, this.#cancelled]
      : [`paid/${id}`, { kind: 'signal', ...address, name: 'paid', value: EMPTY } as const, this.#paid];
    submit(withPut(key, body), (response) => {
      const outcome = response.kind === 'ok' ? (response.result as TxnResult) : undefined;
      const result = outcome?.kind === 'txn' ? (outcome.results[1] as QueueResult) : undefined;
      if (result !== undefined && 'isAccepted' in result && result.isAccepted) accepted.add(id);
    });
  }

  #send(customId: string, submit: Submit): void {
    this.#sent++;
    submit(
      command({ kind: 'send', queue: QUEUE, body: EMPTY, attempts: 1_000_000, customId }),
      (response) => {
        this.#responded++;
        if (response.kind !== 'ok') return;
        const { id } = response.result as QueueResult & { kind: 'sent' };
        claim(id === (this.#ids.get(customId) ?? id), NAME, () => `${customId} has started a second run`);
        this.#ids.set(customId, id);
      },
    );
  }

  /** Starts the workers. See `Subject.drive`. */
  drive(world: World, random: Random): void {
    let isFinished = false;
    const poll = (): void => {
      const isOld = random.chance(0.3);
      const version = isOld ? {} : { stepsVersion: SINCE.workflowRuns };
      const receive = command({ kind: 'receive', queue: QUEUE, max: 3, finishMs: FINISH_MS, ...version });
      if (isFinished) return;
      random.pick(world.clients).submit(receive, (response) => {
        const { messages = [] } = (response.kind === 'ok' ? response.result : {}) as Partial<
          QueueResult & { kind: 'received' }
        >;
        for (const { id, receipt } of messages)
          this.#work(world, random, { queue: QUEUE, id, receipt }, { isOld });
        if (response.kind === 'refused' && response.code === 'VERSION_UNSUPPORTED') this.#isBlocked = true;
        world.events.after(random.integer(1, POLL_INTERVAL_MS) * 1_000, poll);
      });
    };
    for (let worker = 0; worker < WORKERS; worker++) poll();
    const isEmpty = (): boolean =>
      machineRecords(world.safety.reference.tree, QUEUES).get(`n${QUEUE}`) === undefined;
    const isDone = (): boolean => this.#isBlocked || (this.#responded === this.#sent && isEmpty());
    world.chores.push({
      name: 'all workflows have ended',
      get isDone() {
        return isDone();
      },
      begin: () => (this.#isBlocked = false),
      stop: () => (isFinished = true),
    });
  }

  check({ reference }: FinishedRun): void {
    const kv = machineRecords(reference.tree, 'kv');
    const queues = machineRecords(reference.tree, QUEUES);
    const written = Array.from(kv.range<KvRow>(EFFECTS, `${EFFECTS}\xff`), ([key, row]) => ({
      key,
      ...fromKvRow(row),
    }));
    const effects = new Map<number, readonly string[]>([...this.#ids.values()].map((id) => [id, []]));
    for (const { key, version } of written.sort((one, other) => one.modRevision - other.modRevision)) {
      claim(version === 1, NAME, () => `the effect ${key} was committed ${version} times`);
      const [, id, effect = ''] = key.split('/');
      effects.set(Number(id), [...(effects.get(Number(id)) ?? []), effect]);
    }
    for (const [id, list] of effects) {
      const text = list.join(' ');
      const mayBe = (what: string, accepted: ReadonlySet<number>): readonly boolean[] =>
        accepted.has(id) ? [true] : kv.get(`${what}/${id}`) === undefined ? [false] : [true, false];
      const allowed = mayBe('cancel', this.#cancelled).flatMap((isCancelled) =>
        mayBe('paid', this.#paid).flatMap((isPaid) => allowedEffects({ isPaid, isCancelled })),
      );
      const isRight = allowed.some((each) => (this.#isBlocked ? each.startsWith(text) : each === text));
      // A small store evicts the history.
      const { run } = findRun(queues, { queue: QUEUE, id }) as QueueQueryResult & { kind: 'run' };
      const outcome = text.includes('give-up') ? 'gave-up' : /undo|^$/.test(text) ? 'cancelled' : 'completed';
      const isListed =
        run?.endedWallMs === undefined ||
        run.state === outcome ||
        (run.state === 'cancelled' && text !== '' && outcome === 'gave-up');
      claim(isListed, NAME, () => `workflow ${id} is listed as ${run?.state} after "${text}"`);
      claim(
        isRight,
        NAME,
        () => `workflow ${id} had the effects "${text}" instead of "${allowed.join('" or "')}"`,
      );
    }
    const [histories, messages] = ['s', 'm'].map((list) => [...queues.range(list, `${list}\xff`)].length);
    claim(
      messages !== 0 || histories === 0,
      NAME,
      () => `the steps of ${histories} workflows outlive their jobs`,
    );
  }

  /** One attempt: reads the history, and continues from there, as `client.job(…).work(…)` does. */
  #work(world: World, random: Random, delivery: QueueReceipt, { isOld }: { readonly isOld: boolean }): void {
    const send = (call: SimulatedCall, then: (result: unknown) => void): void => {
      if (!world.calmed && random.chance(0.05)) return;
      const durationMs = !world.calmed && random.chance(0.05) ? 2 * FINISH_MS : random.integer(0, 20);
      const done = (response: SimulatedResponse): void => {
        if (response.kind === 'refused' && ['NO_SPACE', 'VERSION_UNSUPPORTED'].includes(response.code))
          this.#isBlocked = true;
        if (response.kind !== 'ok') return;
        if ((response.result as QueueResult).kind === 'refused')
          world.coverage.count('step of a lost job refused');
        else then(response.result);
      };
      world.events.after(durationMs * 1_000, () => random.pick(world.clients).submit(call, done));
    };
    const resume = (history: ReadonlySet<string>): void => {
      // A worker that has lost the job may read any history, but its commands are refused.
      const submit: typeof send = (call, then) =>
        send(call, (result) => {
          claim(
            !isOld || !history.has('card failed'),
            NAME,
            () => `an old worker got workflow ${delivery.id}`,
          );
          then(result);
        });
      const effect = (name: string): string => `${EFFECTS}${delivery.id}/${name}`;
      const next = nextStep(history, { isDeclined: !isOld && random.chance(0.4) });
      if (next === 'end')
        return submit(withPut(effect('end'), { kind: 'acknowledge', ...delivery }), () =>
          world.coverage.count(
            history.has('cancelled gave-up')
              ? 'workflow cancelled'
              : history.has('ship done')
                ? 'workflow finished'
                : 'workflow undone',
          ),
        );
      if (next === 'wait')
        return submit(command({ kind: 'wait', ...delivery, name: 'paid', timeoutMs: WAIT_MS }), (result) => {
          const { step } = result as QueueResult & { kind: 'waited' };
          if (step.state !== 'waiting') resume(new Set([...history, labelOf(step)]));
        });
      if (next.state === 'failed') world.coverage.count('failure caught');
      const key = effect(
        next.state === 'undone' ? `undo-${next.name}` : next.state === 'failed' ? 'declined' : next.name,
      );
      submit(
        withPut(key, { kind: 'step', ...delivery, ...next, hasUndo: UNDOABLE.includes(next.name) }),
        () => resume(new Set([...history, labelOf(next)])),
      );
    };
    const body = { kind: 'steps', queue: QUEUE, id: delivery.id };
    send({ kind: 'query', machine: QUEUES, body, consistency: 'linearizable' }, (result) =>
      resume(new Set((result as QueueQueryResult & { kind: 'steps' }).steps.map(labelOf))),
    );
  }
}

/** Returns the sequences of effects that a workflow may commit. */
function allowedEffects({
  isPaid,
  isCancelled,
}: {
  readonly isPaid: boolean;
  readonly isCancelled: boolean;
}): readonly string[] {
  return [['card'], ['declined', 'wallet']].flatMap((payment) => {
    const path = ['reserve', ...payment, isPaid ? 'ship' : 'give-up'];
    if (!isCancelled) return [isPaid ? `${path.join(' ')} end` : undone(path)];
    // A run without steps to undo ends without a worker.
    return ['', ...path.map((_, at) => undone(path.slice(0, at + 1)))];
  });
}

/** Returns the effects of a workflow that undoes its steps after these effects. */
function undone(effects: readonly string[]): string {
  const undos = effects.filter((name) => UNDOABLE.includes(name)).map((name) => `undo-${name}`);
  return [...effects, ...undos.toReversed(), 'end'].join(' ');
}

function nextStep(
  history: ReadonlySet<string>,
  { isDeclined }: { readonly isDeclined: boolean },
): Pick<RecordStep, 'name' | 'state'> | 'wait' | 'end' {
  const has = (state: string, name: string): boolean => history.has(`${name} ${state}`);
  if (has('gave-up', 'give-up') || has('gave-up', 'cancelled')) {
    const name = UNDOABLE.findLast((each) => has('done', each) && !has('undone', each));
    return name === undefined ? 'end' : { name, state: 'undone' };
  }
  if (!has('done', 'reserve')) return { name: 'reserve', state: 'done' };
  if (!has('done', 'card') && !has('failed', 'card'))
    return { name: 'card', state: isDeclined ? 'failed' : 'done' };
  if (has('failed', 'card') && !has('done', 'wallet')) return { name: 'wallet', state: 'done' };
  if (has('timed-out', 'paid')) return { name: 'give-up', state: 'gave-up' };
  if (!has('signalled', 'paid')) return 'wait';
  return has('done', 'ship') ? 'end' : { name: 'ship', state: 'done' };
}

function labelOf({ name, state }: Pick<StoredStep, 'name' | 'state'>): string {
  return `${name} ${state}`;
}

function command(body: QueueCommand): SimulatedCall {
  return { kind: 'command', machine: QUEUES, body };
}

function withPut(key: string, body: QueueCommand): SimulatedCall {
  const success = [{ kind: 'put', key, value: EMPTY }, command(body)];
  return { kind: 'command', machine: 'kvorum-txn', body: { kind: 'txn', compare: [], success, failure: [] } };
}
