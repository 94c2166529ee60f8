import { keyQuotas, readUse } from '../../../core/machine/store/quota/quota-records.ts';
import { QUOTA_USAGE } from '../../../core/machine/store/quota/quota-requests.ts';
import type { RecordTree } from '../../../core/records/record-tree.ts';
import type { Random } from '../../../lib/base/random.ts';
import { claim } from '../violation.ts';
import { awkwardKey } from './awkward-text.ts';
import type { Submit, Workload } from './workload.ts';

const PREFIXES: readonly string[] = ['', 'k', 'k1', awkwardKey('k', 2), 't', 'ttl/'];
const NAME = 'quotas count what is there';

/**
 * Operators who set and remove quotas. The quotas are too large to reject anything, so only their usage counters are tested.
 */
export class QuotaWorkload implements Workload {
  readonly name = 'quotas';

  next(random: Random, submit: Submit): void {
    const prefix = random.pick(PREFIXES);
    const body = random.chance(0.7)
      ? { kind: 'limit-keys', prefix, keysMax: random.integer(1_000_000, 2_000_000) }
      : { kind: 'free-keys', prefix };
    submit({ kind: 'command', machine: 'kvorum-quota', body });
  }
}

/**
 * Recounts the keys of each quota and compares the result with the stored counts.
 *
 * @throws Violation
 */
export function checkQuotas(tree: RecordTree): void {
  for (const { prefix, keys, bytes } of keyQuotas(tree)) {
    const { next } = readUse(tree.space(QUOTA_USAGE), prefix);
    let foundKeys = 0;
    let foundBytes = 0;
    for (const [key, row] of tree
      .space('kv')
      .range<readonly [number, number, number, Uint8Array]>(prefix, next)) {
      if (!key.startsWith(prefix)) break;
      foundKeys++;
      foundBytes += key.length + row[3].length;
    }
    claim(
      keys === foundKeys && bytes === foundBytes,
      NAME,
      () =>
        `${JSON.stringify(prefix)} has ${foundKeys} keys and ${foundBytes} bytes, not ${keys} and ${bytes}`,
    );
  }
}
