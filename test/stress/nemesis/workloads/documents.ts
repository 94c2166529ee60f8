import { z } from 'zod';
import { defineCollection } from '../../../../src/client/collection/define-collection.ts';
import { awkwardText } from '../../../../src/testing/simulation/workloads/awkward-text.ts';
import type { CallResult } from '../history.ts';
import type { Workload, WorkloadClient } from './workload.ts';

/** Prefix of the keys in which transactions record what they have read and written. */
export const RECORDED = 'documents/';

/** What a transaction has done. Its key's revision is its position in the order of all commits. */
export interface RecordedTransaction {
  readonly team: number;
  /** IDs of the team's members that the transaction has read, sorted. */
  readonly seen: readonly string[];
  readonly id: string;
  /** The team that the member has afterwards; null if the member is deleted. */
  readonly to: number | null;
}

export const TEAMS: readonly number[] = [0, 1];
const MEMBERS_MAX = 3;
const TIMEOUT_MS = 3_000;

/** The note makes a document large enough to leave the memory of a node with values on disk. */
const members = defineCollection('members', {
  schema: z.object({ id: z.string(), team: z.number(), note: z.string().default('x'.repeat(600)) }),
  key: 'id',
  indexes: { byTeam: { on: ['team'] } },
});

/**
 * Each transaction reads a team through an index, and then inserts a member if the team is small, and otherwise moves or
 * deletes one. Concurrent inserts share no document, so only the check for phantoms keeps them serializable.
 *
 * @param readsOutside - a deliberate mistake that the check must find: the page is read outside the transaction
 */
export function documentsWorkload(
  seats: number,
  { readsOutside = false }: { readonly readsOutside?: boolean } = {},
): Workload {
  return {
    name: 'documents',
    seats,
    async run(seat: WorkloadClient): Promise<void> {
      for (let turn = 0; !seat.stopped; turn += 2) {
        await Promise.all([turn, turn + 1].map((number) => change(seat, number, readsOutside)));
        await seat.pause();
        await seat.call({ op: 'teams', key: RECORDED, reads: true }, () => readTeams(seat));
        await seat.pause();
      }
    },
  };
}

async function change(
  { client, random, call, name }: WorkloadClient,
  number: number,
  readsOutside: boolean,
): Promise<void> {
  const key = `${RECORDED}${name}.${number}`;
  const [team, fresh, isMove] = [random.pick(TEAMS), awkwardText(random, key), random.chance(0.3)];
  await call({ op: 'change-team', key }, async (): Promise<CallResult> => {
    const output = await client.transact(
      async (tx) => {
        const own = tx.collection(members);
        const { documents } = await (readsOutside ? client.collection(members) : own).query('byTeam', {
          equal: [team],
        });
        const seen = documents.map(({ id }) => id).toSorted();
        const [first = fresh] = seen.length < MEMBERS_MAX ? [] : seen;
        const to = first === fresh ? team : isMove ? 1 - team : null;
        await (to === null ? own.delete(first) : own.upsert({ id: first, team: to }));
        const recorded: RecordedTransaction = { team, seen, id: first, to };
        tx.put(key, JSON.stringify(recorded));
        return recorded;
      },
      { timeoutMs: TIMEOUT_MS },
    );
    return { output };
  });
}

/** Reads all teams, each with a query of its own, in one transaction. */
async function readTeams({ client }: WorkloadClient): Promise<CallResult> {
  const output = await client.transact(
    async (tx) => {
      const teams: string[][] = [];
      for (const team of TEAMS) {
        const { documents } = await tx.collection(members).query('byTeam', { equal: [team] });
        teams.push(documents.map(({ id }) => id).toSorted());
      }
      return teams;
    },
    { timeoutMs: TIMEOUT_MS },
  );
  return { output };
}
