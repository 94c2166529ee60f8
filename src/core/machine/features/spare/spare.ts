import { unreachable } from '../../../../lib/base/assert.ts';
import type { Records } from '../../../records/records.ts';
import { defineBuiltInMachine, type MachineOf, withoutEvents } from '../../framework/built-in-machine.ts';
import { recordSpareObservation } from './apply-observation.ts';
import { readSpares, writeSpares } from './spare-records.ts';
import { SPARE_REQUESTS, type SpareCommand, type SpareResult, SPARES_MAX } from './spare-requests.ts';

/**
 * The state machine `kvorum-spare` stores which learners are spares, and which voters are unresponsive. Leaders report
 * those voters in clock commands (see apply-observation.ts). This state machine emits no events, so spares never
 * change the store revision.
 */
export const spare: MachineOf<typeof SPARE_REQUESTS> = defineBuiltInMachine(SPARE_REQUESTS, {
  apply: (records, command) => withoutEvents(applySpare(records, command)),
  query: (records) => readSpares(records),
  // A full store accepts these commands: SPARES_MAX bounds the records, and operators need spares most at that time.
  mayGrow: () => false,
  forgetFormerMembers: (records, members) => {
    const state = readSpares(records);
    const spares = state.spares.filter(({ member }) => members.includes(member));
    if (spares.length < state.spares.length) writeSpares(records, { ...state, spares });
  },
  internalCommands: { spares: recordSpareObservation },
});

function applySpare(records: Records, command: SpareCommand): SpareResult {
  const state = readSpares(records);
  const others = state.spares.filter(({ member }) => member !== command.member);
  switch (command.kind) {
    case 'offer': {
      if (others.length >= SPARES_MAX) return { kind: 'refused', reason: 'too-many-spares' };
      const { member, afterMs, dryRun } = command;
      writeSpares(records, { ...state, spares: [...others, { member, afterMs, dryRun }] });
      return { kind: 'offered' };
    }
    case 'withdraw':
      writeSpares(records, { ...state, spares: others });
      return { kind: 'withdrawn', existed: others.length < state.spares.length };
    default:
      return unreachable(command);
  }
}
