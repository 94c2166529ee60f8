import type { Instance } from '../../http/balancing/instance.ts';
import { isInGrace } from '../../lib/base/heartbeat-grace.ts';
import { sleep } from '../../lib/process/retry.ts';
import { ChangeCoalescer } from './change-coalescer.ts';

const PROBE_INTERVAL_MS = 1_000;
/** Number of consecutive probes without a response after which an instance loses its traffic. */
const MISSES_MAX = 2;

interface Probe<T> {
  /** The instance as the load balancer gets it while it confirms. */
  readonly passing: T;
  /** Undefined until the first result, unless the instance had traffic when it turned critical. */
  isConfirmed: boolean | undefined;
}

/** Passes a service's instances on to a load balancer. Those in their grace period count as passing while they confirm. */
export class ConfirmedInstances<T extends Instance> {
  readonly #confirm: (instance: T) => Promise<boolean | undefined>;
  readonly #onChange: (instances: readonly T[]) => void;
  readonly #changes = new ChangeCoalescer(() => this.#publish());
  #probes = new Map<string, Probe<T>>();
  #registered: readonly T[] = [];
  #published: readonly T[] | undefined;

  /** @param confirm - see `requestConfirmation` */
  constructor(
    confirm: (instance: T) => Promise<boolean | undefined>,
    onChange: (instances: readonly T[]) => void,
  ) {
    this.#confirm = confirm;
    this.#onChange = onChange;
  }

  /** Takes the instances as the registry lists them. */
  update(instances: readonly T[]): void {
    this.#registered = instances;
    this.#probes = new Map(instances.filter(isInGrace).map((each) => [each.id, this.#probeOf(each)]));
    this.#publish();
  }

  close(): void {
    this.#probes.clear();
    this.#changes.close();
  }

  #probeOf(instance: T): Probe<T> {
    const known = this.#probes.get(instance.id);
    if (known !== undefined && isSameRegistration(known.passing, instance)) return known;
    const before = this.#published?.find((each) => isSameRegistration(each, instance));
    const probe: Probe<T> = {
      passing: { ...instance, status: 'passing', isConfirmed: true },
      isConfirmed: before?.status === 'passing' ? true : undefined,
    };
    void this.#run(probe);
    return probe;
  }

  async #run(probe: Probe<T>): Promise<void> {
    const isWanted = (): boolean => this.#probes.get(probe.passing.id) === probe;
    let misses = 0;
    do {
      const result = await this.#confirm(probe.passing);
      misses = result === undefined ? misses + 1 : 0;
      const isConfirmed = result ?? (probe.isConfirmed === true && misses < MISSES_MAX);
      if (isConfirmed !== probe.isConfirmed && isWanted()) this.#changes.note();
      probe.isConfirmed = isConfirmed;
      await sleep(PROBE_INTERVAL_MS, { ref: false });
    } while (isWanted());
  }

  #publish(): void {
    const instances = this.#registered.map((instance) => {
      const probe = this.#probes.get(instance.id);
      return probe?.isConfirmed === true ? probe.passing : instance;
    });
    // Requests wait for the first list, and would fail if that came before the first confirmation.
    const isEarly =
      this.#published === undefined &&
      [...this.#probes.values()].some(({ isConfirmed }) => isConfirmed === undefined);
    if (isEarly && instances.every(({ status }) => status !== 'passing')) return;
    this.#published = instances;
    this.#onChange(instances);
  }
}

function isSameRegistration(one: Instance, other: Instance): boolean {
  return one.id === other.id && one.registerRevision === other.registerRevision;
}
