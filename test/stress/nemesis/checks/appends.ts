import type { Operation } from '../history.ts';
import { byKey, afterReturn, operationsOf, describeOperation } from './evidence.ts';
import type { Evidence } from './evidence.ts';

/**
 * Checks that each list contains every acknowledged element once, in an order consistent with real time. Every read
 * must have seen a prefix of the list.
 */
export function checkAppends(evidence: Evidence): readonly string[] {
  return [...byKey(operationsOf(evidence, 'append'))].flatMap(([key, operations]) =>
    checkList(elementsOf(evidence.final.keys.get(key)?.text ?? ''), operations),
  );
}

function checkList(list: readonly string[], operations: readonly Operation[]): readonly string[] {
  const wrong: string[] = [];
  const positions = new Map(list.map((element, at) => [element, at]));
  if (positions.size < list.length)
    wrong.push(`${operations[0]?.key} holds an element twice: ${list.join(' ')}`);
  const tried = new Set(operations.filter(({ op }) => op === 'append').map(({ value }) => value));
  for (const element of list) if (!tried.has(element)) wrong.push(`nobody appended ${element}`);
  for (const operation of operations) {
    if (operation.op === 'list') {
      if (operation.outcome !== 'ok') continue;
      const seen = elementsOf(String(operation.output));
      if (seen.some((element, at) => element !== list[at]))
        wrong.push(
          `${describeOperation(operation)} saw ${seen.join(' ')}, which is no beginning of ${list.join(' ')}`,
        );
      continue;
    }
    const held = positions.has(String(operation.value));
    if (operation.outcome === 'ok' && !held)
      wrong.push(`${describeOperation(operation)} was acknowledged, and is lost`);
    if (operation.outcome === 'fail' && held)
      wrong.push(`${describeOperation(operation)} failed, and is there`);
  }
  const acknowledged = operations.filter(({ outcome }) => outcome === 'ok');
  for (const [earlier, later] of afterReturn(acknowledged, (each) => reach(each, positions))) {
    const ordered =
      later.op === 'append'
        ? reach(earlier, positions) < reach(later, positions)
        : reach(earlier, positions) <= reach(later, positions);
    if (!ordered)
      wrong.push(
        `${describeOperation(later)} does not know of ${describeOperation(earlier)}, which had returned before`,
      );
  }
  return wrong;
}

/** Returns the length of the list after this append, or as this read saw it. */
function reach(operation: Operation, positions: ReadonlyMap<string, number>): number {
  if (operation.op === 'list') return elementsOf(String(operation.output)).length;
  return (positions.get(String(operation.value)) ?? -1) + 1;
}

function elementsOf(text: string): readonly string[] {
  return text === '' ? [] : text.split(' ');
}
