import { expect, test } from 'vitest';
import { REGISTRY_REQUESTS } from '../../../../src/core/machine/features/registry/registry-requests.ts';
import { SHOP_REQUESTS } from '../../../../src/core/machine/features/shop/shop-requests.ts';
import { SeededRandom } from '../../../../src/lib/base/seeded-random.ts';
import { builtInMachines } from '../../../../src/node/built-in-machines.ts';
import { RegistryWorkload } from '../../../../src/testing/simulation/workloads/registry-workload.ts';
import { ShopWorkload } from '../../../../src/testing/simulation/workloads/shop-workload.ts';
import { PlainLog } from '../checkers/plain-log.ts';

const RUNS_MAX = 100;
const CALLS = 300;

test.for([
  { ...SHOP_REQUESTS, Workload: ShopWorkload },
  { ...REGISTRY_REQUESTS, Workload: RegistryWorkload },
])('every command of $name succeeds in its workload', ({ commands, Workload }) => {
  const missing = new Set(Object.keys(commands));
  for (let seed = 0; seed < RUNS_MAX && missing.size > 0; seed++) {
    const [random, workload] = [new SeededRandom(seed), new Workload()];
    const log = new PlainLog(builtInMachines());
    for (let calls = 0; calls < CALLS; calls++) {
      workload.next(random, (call, done) => {
        const response = log.submit(call);
        if (response.kind === 'ok' && kindOf(response.result) !== 'refused')
          missing.delete(kindOf(call.body));
        done?.(response);
      });
    }
  }
  expect([...missing]).toEqual([]);
});

function kindOf(value: unknown): string {
  return (value as { kind: string }).kind;
}
