import type { Operation } from '../history.ts';
import { RECORDED, type RecordedTransaction, TEAMS } from '../workloads/documents.ts';
import { describeOperation, type Evidence, operationsOf } from './evidence.ts';

/**
 * Checks strict serializability, including phantoms. The transactions are replayed in the order of their commits, and each
 * must have read exactly the members that its team then has. Each read of all teams must show one of these states, which
 * includes every transaction that had returned before the read, and none that began after it.
 */
export function checkDocuments(evidence: Evidence): readonly string[] {
  const operations = operationsOf(evidence, 'documents');
  const committed = [...evidence.final.keys]
    .filter(([key]) => key.startsWith(RECORDED))
    .toSorted(([, one], [, other]) => one.modRevision - other.modRevision);
  const wrong: string[] = [];
  const teamOf = new Map<string, number>();
  const membersOf = (team: number): readonly string[] =>
    [...teamOf.keys()].filter((id) => teamOf.get(id) === team).toSorted();
  const states = [JSON.stringify(TEAMS.map(membersOf))];
  for (const [key, { text, version }] of committed) {
    const { team, seen, id, to } = JSON.parse(text) as RecordedTransaction;
    if (version !== 1) wrong.push(`${key} was committed ${version} times`);
    const [read, due] = [JSON.stringify(seen), JSON.stringify(membersOf(team))];
    if (read !== due) wrong.push(`${key} read ${read}, but at its commit team ${team} was ${due}`);
    if (to === null) teamOf.delete(id);
    else teamOf.set(id, to);
    states.push(JSON.stringify(TEAMS.map(membersOf)));
  }
  const changes = new Map(
    operations.filter(({ op }) => op === 'change-team').map((each) => [each.key, each]),
  );
  for (const change of changes.values()) {
    const text = evidence.final.keys.get(change.key)?.text;
    if (change.outcome === 'ok' && text !== JSON.stringify(change.output))
      wrong.push(`${describeOperation(change)} was acknowledged, but ${text ?? 'nothing'} is committed`);
    if (change.outcome === 'fail' && text !== undefined)
      wrong.push(`${describeOperation(change)} failed, and is there`);
  }
  const order = committed.map(([key]) => changes.get(key));
  const reads = operations.filter(({ op, outcome }) => op === 'teams' && outcome === 'ok');
  for (const read of reads.filter((each) => !isPossible(each, order, states)))
    wrong.push(
      `${describeOperation(read)} saw ${JSON.stringify(read.output)}, which was no state during that call`,
    );
  return wrong;
}

/** @param states - the state before all transactions of `order`, and after each */
function isPossible(
  read: Operation,
  order: readonly (Operation | undefined)[],
  states: readonly string[],
): boolean {
  const first =
    1 + order.findLastIndex((change) => change?.outcome === 'ok' && change.returnNs < read.callNs);
  const at = states.indexOf(JSON.stringify(read.output), first);
  return at >= 0 && order.slice(first, at).every((change) => (change?.callNs ?? 0) < read.returnNs);
}
