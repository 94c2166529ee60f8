import { unreachable } from '../../../../lib/base/assert.ts';
import type { Records } from '../../../records/records.ts';
import { defineBuiltInMachine, type MachineOf, withoutEvents } from '../../framework/built-in-machine.ts';
import type { At } from '../../framework/machine.ts';
import { deleteMaintenanceMode, maintenanceModesIn, putMaintenanceMode } from './maintenance-records.ts';
import {
  MAINTENANCE_MODE_REQUESTS,
  MAINTENANCE_MODES_MAX,
  type MaintenanceModeCommand,
  type MaintenanceModeRequest,
  type MaintenanceModeResult,
} from './maintenance-requests.ts';

/**
 * The state machine `kvorum-hold` stores which members are in maintenance mode. It emits no events, so its commands
 * do not change the store revision.
 */
export const maintenanceMode: MachineOf<typeof MAINTENANCE_MODE_REQUESTS> = defineBuiltInMachine(
  MAINTENANCE_MODE_REQUESTS,
  {
    apply: (records, command, at) => withoutEvents(applyMaintenanceMode(records, command, at)),
    query: (records) => ({ holds: maintenanceModesIn(records) }),
    expire: (records, at) => {
      deleteExpired(records, at);
      return [];
    },
    nextDeadlineMs: (records) => {
      const ends = maintenanceModesIn(records).map(({ untilMs }) => untilMs);
      return ends.length === 0 ? undefined : Math.min(...ends);
    },
    // Ending maintenance mode requires no member, because a cluster before version 21 may still have the record of a
    // former member.
    requiredMember: (command) => (command.kind === 'hold' ? command.member : undefined),
    forgetFormerMembers: (records, members) => {
      for (const { member } of maintenanceModesIn(records))
        if (!members.includes(member)) deleteMaintenanceMode(records, member);
    },
    // A full store still accepts these commands: operators need them most then, and the records have their own limits.
    mayGrow: () => false,
  },
);

function applyMaintenanceMode(
  records: Records,
  command: MaintenanceModeCommand,
  at: At,
): MaintenanceModeResult {
  switch (command.kind) {
    case 'hold':
      return startMaintenance(records, command, at);
    case 'release':
      return { kind: 'released', existed: deleteMaintenanceMode(records, command.member) };
    default:
      return unreachable(command);
  }
}

function startMaintenance(
  records: Records,
  { member, forMs, reason }: MaintenanceModeRequest,
  at: At,
): MaintenanceModeResult {
  const others = maintenanceModesIn(records).filter((each) => each.member !== member);
  if (others.length >= MAINTENANCE_MODES_MAX) return { kind: 'refused', reason: 'too-many-holds' };
  const next = { member, reason, untilMs: at.timeMs + forMs, untilWallMs: at.wallMs + forMs };
  putMaintenanceMode(records, next);
  return { kind: 'held', hold: next };
}

function deleteExpired(records: Records, { timeMs }: At): void {
  for (const { member, untilMs } of maintenanceModesIn(records))
    if (untilMs <= timeMs) deleteMaintenanceMode(records, member);
}
