import { assert, present } from '../../../../lib/base/assert.ts';
import { prefixEnd } from '../../../records/records.ts';
import type { ReadSpaces } from '../../../records/spaces.ts';
import { defineBuiltInMachine } from '../../framework/built-in-machine.ts';
import type { AnyMachine } from '../../framework/machine.ts';
import { page } from '../../framework/page.ts';
import {
  MACHINES,
  MACHINES_REQUESTS,
  type MachineRecord,
  type MachineRecordsQuery,
} from './machines-requests.ts';
import { type MachineLookup, parseDryRun } from './parse-dry-run.ts';
import { isUnmigrated, readActive } from './version-records.ts';

/**
 * Creates the state machine `kvorum-machines`. Its records hold the active versions of the custom state machines, which
 * only clock commands change. Its query reads a custom machine's records without running that machine's code.
 *
 * @param names - the custom state machines of this node
 * @param machines - finds the state machines whose commands a dry run names
 */
export function createMachines(names: readonly string[], machines: MachineLookup): AnyMachine {
  const machine = defineBuiltInMachine(MACHINES_REQUESTS, {
    apply: () => assert(false, 'this machine has no commands') as never,
    // Only a replica can run a dry run, since a query cannot write.
    query: (_, query, spaces) =>
      query.kind === 'dry-run'
        ? { outcomes: [] }
        : page(recordsOf(present(spaces, 'this query reads other spaces'), query), query.limit),
    spacesFor: (query) => (query.kind === 'dry-run' ? [MACHINES] : [MACHINES, query.machine]),
  });
  return {
    ...machine,
    parseQuery: (value) => {
      const parsed = machine.parseQuery(value);
      if (parsed.kind === 'malformed') return parsed;
      if (parsed.value.kind === 'dry-run') return parseDryRun(parsed.value, machines);
      if (names.includes(parsed.value.machine)) return parsed;
      const message = `no custom state machine named ${JSON.stringify(parsed.value.machine)} runs on this node`;
      return { kind: 'malformed', code: 'UNKNOWN_MACHINE', message };
    },
  };
}

function* recordsOf(
  spaces: ReadSpaces,
  { machine, prefix, from }: MachineRecordsQuery,
): Iterable<MachineRecord> {
  const state = spaces.space(MACHINES);
  const { migration } = readActive(state, machine);
  for (const [key, value] of spaces.space(machine).range(from > prefix ? from : prefix, prefixEnd(prefix))) {
    const isOld = migration !== undefined && isUnmigrated(state, machine, migration, key);
    yield isOld ? { key, value, isUnmigrated: true } : { key, value };
  }
}
