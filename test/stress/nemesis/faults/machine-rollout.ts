import { mkdirSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { LocalCluster } from '../../../../cluster/local-cluster.ts';
import type { Client } from '../../../../src/client/client.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import type { NodeId } from '../../../../src/lib/base/flavor.ts';
import { shuffled } from '../../../../src/lib/base/shuffled.ts';
import { addNodeFlag } from '../../../cluster/edit-cluster.ts';
import { release, reserveAllNodes } from './fault-context.ts';
import type { FaultKind, FaultContext } from './fault-context.ts';
import { DONE_TIMEOUT_MS, retryUntilDone, connectOperator } from './operator.ts';

/** Amounts that are added through each state machine, once it works. */
const AMOUNTS = [1, 2, 3, 4, 5];
const TOTAL = 15;
const FLAG = '--machine=';

/**
 * A rolling restart that adds one more custom state machine to each node. Until all nodes run it, its commands must be
 * rejected with the names of the nodes that lack it. State machines of earlier rollouts must retain their records.
 * Every node that starts later needs all of these state machines, and gets them.
 */
export const machineRollout: FaultKind = {
  name: 'machine-rollout',
  scope: 'all',
  lastsMs: [0, 0],
  strike: async (field, random) => {
    const ids = reserveAllNodes(field);
    if (ids === undefined) return undefined;
    const { cluster } = field;
    const before = cluster.nodeFlags.filter((flag) => flag.startsWith(FLAG)).length;
    const name = nameOfMachine(before);
    addNodeFlag(cluster, `${FLAG}${writeMachine(cluster, name)}`);
    const order = shuffled(random, ids);
    const early = order.slice(0, random.integer(1, ids.length - 1));
    const late = order.filter((id) => !early.includes(id));
    const client = connectOperator(field);
    await restartEach(cluster, early);
    await untilRefused(field, client, name, early, late);
    await restartEach(cluster, late);
    await add(client, name);
    for (let at = 0; at <= before; at++) await checkTotal(client, nameOfMachine(at));
    await client.close();
    const description = `${name} comes to ${early.join(',')}, then to ${late.join(',')}`;
    return { description, nodes: ids, heal: () => release(field, ids), fired: () => 1 };
  },
};

async function restartEach(cluster: LocalCluster, ids: readonly NodeId[]): Promise<void> {
  for (const id of ids) {
    await cluster.restart(id);
    await cluster.readiness.waitUntilResponding(id);
  }
}

/**
 * Sends a command until a leader that has the state machine rejects it and names exactly the nodes without it. Other
 * faults of the round may change the leader, or temporarily hide nodes from it.
 */
async function untilRefused(
  { cluster }: FaultContext,
  client: Client,
  name: string,
  early: readonly NodeId[],
  late: readonly NodeId[],
): Promise<void> {
  await retryUntilDone(`a refusal of ${name} that names ${late.join(',')}`, async () => {
    const leader = await cluster.leader();
    if (leader !== undefined && late.includes(leader)) await client.leader.transfer(early[0]);
    const refusal = await client
      .machine(name)
      .command({ kind: 'add', amount: 1 })
      .catch((error: unknown) => error);
    if (!(refusal instanceof StoreError)) throw new Error(`${name} took a command before all nodes ran it`);
    const named = [...refusal.message.matchAll(/node (\d+) does not run it/g)].map(([, id]) => Number(id));
    const isExact = late.every((id) => named.includes(id)) && named.length === late.length;
    if (refusal.code === 'UNKNOWN_MACHINE' && isExact) return true;
    throw refusal;
  });
}

async function add(client: Client, name: string): Promise<void> {
  let total = 0;
  for (const amount of AMOUNTS) {
    total += amount;
    // Let the client retry after a lost response, because a second call would add the amount again.
    const { result } = await retryUntilDone(`a command of ${name}`, () =>
      client.machine(name).command({ kind: 'add', amount }, { timeoutMs: DONE_TIMEOUT_MS }),
    );
    if (result !== total) throw new Error(`${name} answered ${String(result)} instead of ${total}`);
  }
}

async function checkTotal(client: Client, name: string): Promise<void> {
  const { result } = await retryUntilDone(`the total of ${name}`, () =>
    client.machine(name).query({ kind: 'total' }),
  );
  if (result !== TOTAL) throw new Error(`${name} has a total of ${String(result)} instead of ${TOTAL}`);
}

function nameOfMachine(at: number): string {
  return `tally-${at + 1}`;
}

/** Writes the module of a state machine, as a user would, and returns its path. */
function writeMachine({ directory }: LocalCluster, name: string): string {
  const machinesDirectory = join(directory.path, 'machines');
  const path = join(machinesDirectory, `${name}.mjs`);
  const kvorum = pathToFileURL(createRequire(import.meta.url).resolve('kvorum')).href;
  mkdirSync(machinesDirectory, { recursive: true });
  writeFileSync(
    path,
    `import { command, defineMachine, field, query } from '${kvorum}';

export const tally = defineMachine({
  name: '${name}',
  commands: {
    add: command({
      fields: { amount: field.integer({ min: 1, max: 100 }) },
      apply: (records, { amount }) => {
        const total = (records.get('total') ?? 0) + amount;
        records.put('total', total);
        return { result: total };
      },
    }),
  },
  queries: { total: query({ fields: {}, answer: (records) => records.get('total') ?? 0 }) },
});
`,
  );
  return path;
}
