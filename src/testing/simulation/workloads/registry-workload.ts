import type {
  InstanceStatus,
  RegistryCommand,
  RegistryQuery,
} from '../../../core/machine/features/registry/registry-types.ts';
import type { Random } from '../../../lib/base/random.ts';
import { checkEventsMatchChanges } from '../checkers/events-match-changes.ts';
import { checkRegistryHistory } from '../checkers/registry-history.ts';
import { awkwardFields, awkwardText } from './awkward-text.ts';
import { drawReadKind, type FinishedRun, type Submit, type Workload } from './workload.ts';

/** Services that register, send heartbeats, stop responding and deregister, and clients that look them up. */
export class RegistryWorkload implements Workload {
  readonly name = 'registry';
  /** The registration numbers that clients received for each instance. */
  readonly #registrations = new Map<string, number[]>();

  next(random: Random, submit: Submit): void {
    const service = random.pick(['web', 'db']);
    const id = `i${random.integer(1, 3)}`;
    const choice = random.integer(1, 10);
    if (choice <= 3) this.#register(random, submit, service, id);
    else if (choice <= 7) {
      const numbers = this.#registrations.get(`${service}/${id}`) ?? [];
      const own = numbers.length > 0 && random.chance(0.5) ? { registration: random.pick(numbers) } : {};
      if (choice === 7) this.#send(submit, { kind: 'deregister', service, id, ...own });
      else this.#send(submit, { kind: 'heartbeat', service, id, ...own, ...drawStatus(random) });
    } else {
      const query: RegistryQuery = {
        kind: 'lookup',
        service,
        tags: random.pick([[], [], ['blue'], ['nobody']]),
        meta: {},
        passingOnly: random.chance(0.3),
        after: '',
        limit: 100,
      };
      submit({ kind: 'query', machine: 'registry', body: query, ...drawReadKind(random) });
    }
  }

  check({ calls, reference }: FinishedRun): void {
    checkRegistryHistory(calls, reference);
    checkEventsMatchChanges(reference, 'registry');
  }

  /** Registers an instance, and remembers its latest registration numbers so that later commands can use outdated ones. */
  #register(random: Random, submit: Submit, service: string, id: string): void {
    const key = `${service}/${id}`;
    submit({ kind: 'command', machine: 'registry', body: registration(random, service, id) }, (response) => {
      if (response.kind !== 'ok') return;
      const { registration: number } = response.result as { readonly registration?: number };
      const numbers = this.#registrations.get(key) ?? [];
      if (number !== undefined) this.#registrations.set(key, [...numbers, number].slice(-3));
    });
  }

  #send(submit: Submit, body: RegistryCommand): void {
    submit({ kind: 'command', machine: 'registry', body });
  }
}

/** Draws the status that a heartbeat reports. Most report none. */
function drawStatus(random: Random): { readonly status?: InstanceStatus } {
  return random.chance(0.3) ? { status: random.pick(['passing', 'draining', 'critical']) } : {};
}

/** Generates a register command. Half of them have fixed values, to simulate a process that registers repeatedly. */
function registration(random: Random, service: string, id: string): RegistryCommand {
  const isUsual = random.chance(0.5);
  return {
    kind: 'register',
    service,
    id,
    address: '10.0.0.1',
    port: isUsual ? 80 : random.integer(1, 65_535),
    tags: !isUsual && random.chance(0.5) ? ['blue'] : [],
    meta: isUsual ? {} : awkwardFields(random, () => awkwardText(random, 'note')),
    ttlMs: isUsual ? 3000 : random.integer(1000, 8000),
    deregisterAfterMs: isUsual ? 3000 : random.integer(1000, 8000),
  };
}
