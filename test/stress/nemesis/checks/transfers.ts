import type { Operation } from '../history.ts';
import { afterReturn, operationsOf, describeOperation } from './evidence.ts';
import type { Evidence } from './evidence.ts';

/** Result of a read of all balances. */
interface Balances {
  readonly sum: number;
  readonly moves: number;
}

/**
 * Checks that each transfer took effect atomically and exactly once, or not at all, and that every read of all balances
 * saw only complete transfers. The number of moves reveals the order of all calls, which must agree with real time.
 */
export function checkTransfers({ final, ...evidence }: Evidence): readonly string[] {
  const operations = operationsOf({ final, ...evidence }, 'transfer');
  const wrong: string[] = [];
  const balances = new Map<string, number>();
  const add = (account: string, amount: number): void => {
    balances.set(account, (balances.get(account) ?? 0) + amount);
  };
  let moves = 0;
  for (const operation of operations.filter(({ op }) => op === 'transfer')) {
    const isThere = final.keys.has(operation.key);
    if (operation.outcome === 'ok' && !isThere)
      wrong.push(`${describeOperation(operation)} was acknowledged, and is lost`);
    if (operation.outcome === 'fail' && isThere)
      wrong.push(`${describeOperation(operation)} failed, and is there`);
    if (!isThere) continue;
    const [from = '', to = '', amount] = String(operation.value).split(' ');
    add(`account/${from}`, -Number(amount));
    add(`account/${to}`, Number(amount));
    moves++;
  }
  balances.set('moves', moves);
  for (const [key, due] of balances) {
    const found = Number(final.keys.get(key)?.text ?? 0);
    if (found !== due) wrong.push(`${key} is ${found}, where all transfers make ${due}`);
  }
  const acknowledged = operations.filter(({ outcome }) => outcome === 'ok');
  for (const operation of acknowledged)
    if (operation.op === 'balances' && (operation.output as Balances).sum !== 0)
      wrong.push(
        `${describeOperation(operation)} saw a part of a transfer: all accounts together had ${sumIn(operation)}`,
      );
  for (const [earlier, later] of afterReturn(acknowledged, movesIn)) {
    const isLate = movesIn(later) < movesIn(earlier) + (later.op === 'transfer' ? 1 : 0);
    if (isLate)
      wrong.push(
        `${describeOperation(later)} does not know of ${describeOperation(earlier)}, which had returned before`,
      );
  }
  return wrong;
}

function movesIn({ op, output }: Operation): number {
  return op === 'balances' ? (output as Balances).moves : Number(output);
}

function sumIn({ output }: Operation): number {
  return (output as Balances).sum;
}
