import type { Random } from '../../../lib/base/random.ts';
import { checkLeaseHistory, LEASED_KEYS } from '../checkers/lease-history.ts';
import { awkwardKey } from './awkward-text.ts';
import { drawReadKind, type FinishedRun, type Submit, type Workload } from './workload.ts';

/** Some TTLs are short enough to expire during the idle phase at the end of a run. Others outlast most faults. */
const TTLS_MS: readonly number[] = [300, 1000, 5000, 20_000];
const IDS: readonly string[] = ['\0\0\0\0\0\0\0\x01', '\0\0\0\0\0\0\0\x02'];

/** Clients that use leases and keys with a TTL. An independent model checks when each must expire. */
export class LeaseWorkload implements Workload {
  readonly name = 'leases';
  /** The latest lease ids that the cluster generated. Their leases may have expired. */
  #generatedIds: readonly string[] = [];

  next(random: Random, submit: Submit): void {
    const key = awkwardKey(LEASED_KEYS, random.integer(1, 4));
    const choice = random.integer(1, 12);
    if (choice <= 2) this.#grant(random, submit);
    else if (choice <= 4)
      this.#sendLeaseCommand(submit, { kind: 'keep-alive', ids: [...IDS, ...this.#generatedIds] });
    else if (choice === 5) {
      const kind = random.pick(['revoke', 'time-to-live']);
      this.#sendLeaseCommand(submit, { kind, id: random.pick([...IDS, ...this.#generatedIds]) });
    } else if (choice <= 10) {
      const expiry = random.pick([
        { ttlMs: random.pick(TTLS_MS) },
        { ttlMs: random.pick(TTLS_MS) },
        { lease: random.pick([...IDS, ...this.#generatedIds]) },
        { lease: random.pick(IDS) },
        { keepTtl: true },
        {},
      ]);
      submit({
        kind: 'command',
        machine: 'kv',
        body: { kind: 'put', key, value: new Uint8Array(1), ...expiry },
      });
    } else if (choice === 11) {
      const ttl = random.chance(0.5) ? { ttlMs: random.pick(TTLS_MS) } : {};
      submit({ kind: 'command', machine: 'kv', body: { kind: 'touch', key, ...ttl } });
    } else submit({ kind: 'query', machine: 'kv', body: { kind: 'get', key }, ...drawReadKind(random) });
  }

  check({ calls, reference }: FinishedRun): void {
    checkLeaseHistory(calls, reference);
  }

  #grant(random: Random, submit: Submit): void {
    const id = random.chance(0.5) ? { id: random.pick(IDS) } : {};
    const body = { kind: 'grant', ttlMs: random.pick(TTLS_MS), ...id };
    submit({ kind: 'command', machine: 'kvorum-lease', body }, (response) => {
      if (response.kind !== 'ok') return;
      const { id: granted } = response.result as { readonly id?: string };
      if (granted !== undefined && !IDS.includes(granted))
        this.#generatedIds = [granted, ...this.#generatedIds].slice(0, 3);
    });
  }

  #sendLeaseCommand(submit: Submit, body: object): void {
    submit({ kind: 'command', machine: 'kvorum-lease', body });
  }
}
