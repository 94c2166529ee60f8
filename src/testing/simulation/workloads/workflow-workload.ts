import { QUEUES } from '../../../core/machine/features/queue/queue-requests.ts';
import type {
  QueueCommand,
  QueueQueryResult,
  QueueReceipt,
  QueueResult,
} from '../../../core/machine/features/queue/queue-types.ts';
import type { RecordStep, StoredStep } from '../../../core/machine/features/queue/step-types.ts';
import type { TxnResult } from '../../../core/machine/root/txn/txn-requests.ts';
import { fromKvRow, type KvRow } from '../../../core/machine/store/keys/kv-records.ts';
import type { Random } from '../../../lib/base/random.ts';
import type { SimulatedAnswer, SimulatedCall } from '../calls.ts';
import { machineRecords } from '../machine-records.ts';
import { claim } from '../violation.ts';
import type { World } from '../world.ts';
import type { FinishedRun, Submit, Workload } from './workload.ts';

const NAME = 'workflows';
const QUEUE = 'flows';
/** Prefix of the keys that a workflow's effects write: `flow/<id>/<effect>`. */
const EFFECTS = 'flow/';
const WORKFLOWS_MAX = 40;
const WORKERS = 3;
const FINISH_MS = 1_500;
const WAIT_MS = 3_000;
const POLL_INTERVAL_MS = 400;
const FINISHED = 'reserve charge ship end';
const UNDONE = 'reserve charge give-up undo-charge undo-reserve end';
const EMPTY = new Uint8Array();

/**
 * Workflows that reserve, charge, wait for a payment signal, and then ship or undo. Their workers crash, and stall past
 * their visibility timeout. Each workflow must finish or be undone, with each effect once and in order.
 */
export class WorkflowWorkload implements Workload {
  readonly name = 'workflow';
  readonly #ids: number[] = [];
  /** Workflows whose signal was accepted. */
  readonly #paid = new Set<number>();
  #sent = 0;
  /** Sends that have got a response. */
  #answered = 0;
  /** Whether the store is full, or some nodes run a release without steps. */
  #isBlocked = false;

  next(random: Random, submit: Submit): void {
    if (!random.chance(0.1)) return;
    if (this.#sent < WORKFLOWS_MAX && random.chance(0.5)) {
      this.#sent++;
      return submit(command({ kind: 'send', queue: QUEUE, body: EMPTY, attempts: 1_000_000 }), (answer) => {
        this.#answered++;
        if (answer.kind === 'ok') this.#ids.push((answer.result as QueueResult & { kind: 'sent' }).id);
      });
    }
    if (this.#ids.length === 0) return;
    const id = random.pick(this.#ids.slice(-3));
    submit(
      withPut(`paid/${id}`, { kind: 'signal', queue: QUEUE, id, name: 'paid', value: EMPTY }),
      (answer) => {
        const outcome = answer.kind === 'ok' ? (answer.result as TxnResult) : undefined;
        const result = outcome?.kind === 'txn' ? (outcome.results[1] as QueueResult) : undefined;
        if (result?.kind === 'signalled' && result.isAccepted) this.#paid.add(id);
      },
    );
  }

  /** Starts the workers. See `Subject.drive`. */
  drive(world: World, random: Random): void {
    let isOver = false;
    const poll = (): void => {
      const receive = command({ kind: 'receive', queue: QUEUE, max: 3, finishMs: FINISH_MS });
      if (isOver) return;
      random.pick(world.clients).submit(receive, (answer) => {
        const { messages = [] } = (answer.kind === 'ok' ? answer.result : {}) as Partial<
          QueueResult & { kind: 'received' }
        >;
        for (const { id, receipt } of messages) this.#work(world, random, { queue: QUEUE, id, receipt });
        world.events.after(random.integer(1, POLL_INTERVAL_MS) * 1_000, poll);
      });
    };
    for (let worker = 0; worker < WORKERS; worker++) poll();
    const isEmpty = (): boolean =>
      machineRecords(world.safety.reference.tree, QUEUES).get(`n${QUEUE}`) === undefined;
    const isDone = (): boolean => this.#isBlocked || (this.#answered === this.#sent && isEmpty());
    world.chores.push({
      name: 'all workflows have ended',
      get isDone() {
        return isDone();
      },
      begin: () => (this.#isBlocked = false),
      stop: () => (isOver = true),
    });
  }

  check({ reference }: FinishedRun): void {
    const kv = machineRecords(reference.tree, 'kv');
    const written = Array.from(kv.range<KvRow>(EFFECTS, `${EFFECTS}\xff`), ([key, row]) => ({
      key,
      ...fromKvRow(row),
    }));
    const effects = new Map<number, readonly string[]>(this.#ids.map((id) => [id, []]));
    for (const { key, version } of written.sort((one, other) => one.modRevision - other.modRevision)) {
      claim(version === 1, NAME, () => `the effect ${key} was committed ${version} times`);
      const [, id, effect = ''] = key.split('/');
      effects.set(Number(id), [...(effects.get(Number(id)) ?? []), effect]);
    }
    for (const [id, list] of effects) {
      const text = list.join(' ');
      const allowed = this.#paid.has(id)
        ? [FINISHED]
        : kv.get(`paid/${id}`) === undefined
          ? [UNDONE]
          : [FINISHED, UNDONE];
      const isRight = allowed.some((each) => (this.#isBlocked ? each.startsWith(text) : each === text));
      claim(
        isRight,
        NAME,
        () => `workflow ${id} had the effects "${text}" instead of "${allowed.join('" or "')}"`,
      );
    }
    const queues = machineRecords(reference.tree, QUEUES);
    const [histories, messages] = ['s', 'm'].map((list) => [...queues.range(list, `${list}\xff`)].length);
    claim(
      messages !== 0 || histories === 0,
      NAME,
      () => `the steps of ${histories} workflows outlive their jobs`,
    );
  }

  /** One attempt: reads the history, and continues from there, as `client.job(…).work(…)` does. */
  #work(world: World, random: Random, delivery: QueueReceipt): void {
    const submit = (call: SimulatedCall, then: (result: unknown) => void): void => {
      if (!world.calmed && random.chance(0.05)) return;
      const tookMs = !world.calmed && random.chance(0.05) ? 2 * FINISH_MS : random.integer(0, 20);
      const done = (answer: SimulatedAnswer): void => {
        if (answer.kind === 'refused' && ['NO_SPACE', 'VERSION_UNSUPPORTED'].includes(answer.code))
          this.#isBlocked = true;
        if (answer.kind !== 'ok') return;
        if ((answer.result as QueueResult).kind === 'refused')
          world.marks.count('step of a lost job refused');
        else then(answer.result);
      };
      world.events.after(tookMs * 1_000, () => random.pick(world.clients).submit(call, done));
    };
    const resume = (history: ReadonlySet<string>): void => {
      const effect = (name: string): string => `${EFFECTS}${delivery.id}/${name}`;
      const next = nextStep(history);
      if (next === 'end')
        return submit(withPut(effect('end'), { kind: 'acknowledge', ...delivery }), () =>
          world.marks.count(history.has('ship done') ? 'workflow finished' : 'workflow undone'),
        );
      if (next === 'wait')
        return submit(command({ kind: 'wait', ...delivery, name: 'paid', timeoutMs: WAIT_MS }), (result) => {
          const { step } = result as QueueResult & { kind: 'waited' };
          if (step.state !== 'waiting') resume(new Set([...history, labelOf(step)]));
        });
      const key = effect(next.state === 'undone' ? `undo-${next.name}` : next.name);
      submit(withPut(key, { kind: 'step', ...delivery, ...next }), () =>
        resume(new Set([...history, labelOf(next)])),
      );
    };
    const body = { kind: 'steps', queue: QUEUE, id: delivery.id };
    submit({ kind: 'query', machine: QUEUES, body, consistency: 'linearizable' }, (result) =>
      resume(new Set((result as QueueQueryResult & { kind: 'steps' }).steps.map(labelOf))),
    );
  }
}

function nextStep(history: ReadonlySet<string>): Pick<RecordStep, 'name' | 'state'> | 'wait' | 'end' {
  const missing = (
    state: RecordStep['state'],
    ...names: readonly string[]
  ): Pick<RecordStep, 'name' | 'state'> | undefined =>
    names.map((name) => ({ name, state })).find((step) => !history.has(labelOf(step)));
  if (history.has('paid signalled')) return missing('done', 'reserve', 'charge', 'ship') ?? 'end';
  if (history.has('paid timed-out'))
    return missing('gave-up', 'give-up') ?? missing('undone', 'charge', 'reserve') ?? 'end';
  return missing('done', 'reserve', 'charge') ?? 'wait';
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
