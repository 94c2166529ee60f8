import { messagesOf } from '../../../../core/machine/features/queue/find-messages.ts';
import { STEPS_VERSION } from '../../../../core/machine/features/queue/queue-limits.ts';
import { getCounts, type MessageRecord } from '../../../../core/machine/features/queue/queue-records.ts';
import { QUEUES } from '../../../../core/machine/features/queue/queue-requests.ts';
import type {
  MessageState,
  QueueCommand,
  QueueReceipt,
  QueueResult,
} from '../../../../core/machine/features/queue/queue-types.ts';
import type { Random } from '../../../../lib/base/random.ts';
import type { SimulatedResponse, SimulatedCall } from '../../calls.ts';
import { checkWorkflowHistory } from '../../checkers/workflow-history.ts';
import { machineRecords } from '../../machine-records.ts';
import type { Subject } from '../../subject.ts';
import { claim } from '../../violation.ts';
import type { World } from '../../world.ts';
import { awkwardKey } from '../awkward-text.ts';
import type { FinishedRun, Workload } from '../workload.ts';
import { ORDERS, stagesOf, WORKFLOW_QUEUES } from './programs.ts';
import { FINISH_MS, SimulatedDelivery } from './simulated-delivery.ts';

const ORDERS_MAX = 24;
/** Mean time between two calls of the application, between two polls of a queue, and between two visits of the operator. */
const OPERATION_EVERY_MS = 400;
const POLL_EVERY_MS = 300;
const REPAIR_EVERY_MS = 1_000;
/** Visibility timeout after the faults. The workers do not extend it, so it must suffice for the slowest cluster. */
const CALM_FINISH_MS = 20_000;
/** No timer of the handlers is set this far ahead. */
const DISTANT_MS = 30_000;
const EMPTY = new Uint8Array();

/** Adds the runs of `defineWorkflow` to a system under test. */
export function withDefinedWorkflows(subject: Subject): Subject {
  const workload = new DefinedWorkflowWorkload();
  return {
    ...subject,
    workloads: [...subject.workloads, workload],
    drive(world, random) {
      subject.drive?.(world, random.fork());
      workload.drive(world, random.fork());
    },
  };
}

/**
 * Orders with two children each, which an application starts, signals and cancels. Workers of two versions and job workers
 * share their queues, and an operator retries or cancels the dead letters. Once the faults have stopped,
 * every run must end. See workflow-history.ts for the other invariants.
 */
class DefinedWorkflowWorkload implements Workload {
  readonly name = 'defined workflows';
  #world: World | undefined;
  #orders = 0;
  /** Number of starts that have no response yet. */
  #starting = 0;
  /** Whether the store is full, or a timer is too distant. */
  #isBlocked = false;
  #isFinished = false;

  /** The calls come from `drive`, at a rate that does not depend on the number of workloads. */
  next(): void {}

  drive(world: World, random: Random): void {
    this.#world = world;
    this.#repeat(world, random, OPERATION_EVERY_MS, () => world.calmed || this.#operate(world, random));
    this.#repeat(world, random, REPAIR_EVERY_MS, () => this.#repair(world, random));
    for (const queue of WORKFLOW_QUEUES) this.#poll(world, random, queue);
    const records = machineRecords(world.safety.reference.tree, QUEUES);
    const isEmpty = (queue: string): boolean =>
      Object.values(getCounts(records, queue)).every((count) => count === 0);
    const isDone = (): boolean => this.#isBlocked || (this.#starting === 0 && WORKFLOW_QUEUES.every(isEmpty));
    world.chores.push({
      name: 'all runs of workflows have ended',
      get isDone() {
        return isDone();
      },
      begin: () => (this.#isBlocked = false),
      stop: () => (this.#isFinished = true),
    });
  }

  check({ reference }: FinishedRun): void {
    checkWorkflowHistory(reference, (situation) => this.#world?.coverage.count(situation));
  }

  #repeat(world: World, random: Random, everyMs: number, action: () => unknown): void {
    world.events.after(random.integer(1, 2 * everyMs) * 1_000, () => {
      if (this.#isFinished) return;
      if (!world.clients.some(({ overloaded }) => overloaded)) action();
      this.#repeat(world, random, everyMs, action);
    });
  }

  #operate(world: World, random: Random): void {
    const isNew = this.#orders === 0 || (this.#orders < ORDERS_MAX && random.chance(0.25));
    const number = isNew ? ++this.#orders : random.integer(Math.max(1, this.#orders - 3), this.#orders);
    const address = { queue: ORDERS, customId: awkwardKey('order-', number).slice(0, 100) };
    const send = (body: QueueCommand, done?: () => void): void =>
      this.#send(world, random, command(body), () => undefined, done);
    if (isNew || random.chance(0.1)) {
      const deadline = random.chance(0.2) && { deadlineMs: random.integer(1, 8_000) };
      const workflow = { seed: `${number}-${world.events.nowUs}`, ...deadline };
      this.#starting++;
      send({ kind: 'send', ...address, body: EMPTY, workflow }, () => this.#starting--);
    } else if (random.chance(0.12)) send({ kind: 'cancel', ...address, force: random.chance(0.3) });
    else send({ kind: 'signal', ...address, name: 'packed', value: EMPTY });
  }

  /** Retries each dead letter, retries it from a step, or cancels it. The cluster refuses what does not suit the run. */
  #repair(world: World, random: Random): void {
    const records = machineRecords(world.safety.reference.tree, QUEUES);
    this.#isBlocked ||= awaitsDistantDate(world);
    for (const queue of WORKFLOW_QUEUES)
      for (const { id } of Array.from(messagesOf(records, 'failed', queue, 0))) {
        const { name: from } = random.pick(stagesOf(queue, 1).flat());
        const body = random.pick<QueueCommand>([
          { kind: 'return', queue, id },
          { kind: 'return', queue, id, retry: { from, force: true } },
          { kind: 'cancel', queue, id, force: true },
        ]);
        this.#send(world, random, command(body), () => undefined);
      }
  }

  /** Version 0 is a job worker. After the faults, the deployment of version 2 is complete. */
  #poll(world: World, random: Random, queue: string): void {
    if (this.#isFinished) return;
    const version = world.calmed ? 2 : random.pick([0, 1, 1, 2, 2]);
    const finishMs = world.calmed ? CALM_FINISH_MS : FINISH_MS;
    const announced = { stepsVersion: STEPS_VERSION, ...(version > 0 && { workflow: { version } }) };
    // A call may fail because simulated clients let idle sessions expire. After the faults have stopped, the worker
    // then gives the message back, so that the run does not wait for a visibility timeout each time.
    const send = (call: SimulatedCall, then: (result: unknown) => void, receipt: QueueReceipt): void =>
      this.#send(world, random, call, then, ({ kind }) => {
        if (kind !== 'ok' && world.calmed && !this.#isBlocked)
          send(command({ kind: 'give-back', ...receipt, unseen: true }), () => undefined, receipt);
      });
    const onReceived = (result: unknown): void => {
      for (const { id, receipt, run } of (result as QueueResult & { kind: 'received' }).messages) {
        claim(version > 0 && run !== undefined, this.name, () => `a job worker got the run ${id}`);
        new SimulatedDelivery({ world, random, version, send }, { queue, id, receipt }, run).start();
      }
    };
    const receive = command({ kind: 'receive', queue, max: 4, finishMs, ...announced });
    this.#send(world, random, receive, onReceived, () =>
      world.events.after(random.integer(1, 2 * POLL_EVERY_MS) * 1_000, () =>
        this.#poll(world, random, queue),
      ),
    );
  }

  /** @param done - called after any response, unlike `then` */
  #send(
    world: World,
    random: Random,
    call: SimulatedCall,
    then: (result: unknown) => void,
    done?: (response: SimulatedResponse) => void,
  ): void {
    if (this.#isFinished) return;
    random.pick(world.clients).submit(call, (response) => {
      if (response.kind === 'ok') then(response.result);
      const code = response.kind === 'refused' ? response.code : undefined;
      claim(code !== 'BAD_REQUEST', this.name, () => `a call is invalid: ${JSON.stringify(call)}`);
      this.#isBlocked ||= code === 'NO_SPACE';
      done?.(response);
    });
  }
}

/**
 * Whether all runs are suspended, and one of them for long. Timers are dates, so one that a leader with a fast clock has
 * set is late by that clock's error.
 */
function awaitsDistantDate({ safety: { reference } }: World): boolean {
  const records = machineRecords(reference.tree, QUEUES);
  const { wallMs = Infinity } = reference.entries.get(reference.index)?.logged ?? {};
  const runsIn = (state: MessageState): readonly MessageRecord[] =>
    WORKFLOW_QUEUES.flatMap((queue) => Array.from(messagesOf(records, state, queue, 0)));
  return (
    (['ready', 'received', 'failed'] as const).every((state) => runsIn(state).length === 0) &&
    runsIn('delayed').some(({ notes }) => (notes?.wakeWallMs ?? 0) > wallMs + DISTANT_MS)
  );
}

function command(body: QueueCommand): SimulatedCall {
  return { kind: 'command', machine: QUEUES, body };
}
