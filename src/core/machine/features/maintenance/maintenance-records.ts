import { orderedKey } from '../../../../lib/base/binary-string.ts';
import type { NodeId } from '../../../../lib/base/flavor.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import type { ReadSpaces } from '../../../records/spaces.ts';
import { readRootState } from '../../framework/root-records.ts';
import { MAINTENANCE_MODE, type MaintenanceRecord } from './maintenance-requests.ts';

/** Returns all maintenance mode records, including expired ones. */
export function maintenanceModesIn(records: ReadRecords): readonly MaintenanceRecord[] {
  return Array.from(records.range<MaintenanceRecord>('', undefined), ([, hold]) => hold);
}

export function putMaintenanceMode(records: Records, hold: MaintenanceRecord): void {
  records.put(orderedKey(hold.member), hold);
}

/** Deletes a member's maintenance mode record. Returns whether it existed. */
export function deleteMaintenanceMode(records: Records, member: NodeId): boolean {
  return records.delete(orderedKey(member));
}

/**
 * Returns the members that are currently in maintenance mode. Maintenance mode expires by log time or by the wall
 * clock, whichever comes first, since log time stops without a leader and a wall clock may go backwards.
 *
 * @param wallMs - current wall clock time
 */
export function membersInMaintenance(spaces: ReadSpaces, wallMs: number): ReadonlySet<NodeId> {
  const holds = maintenanceModesIn(spaces.space(MAINTENANCE_MODE));
  if (holds.length === 0) return NONE;
  const { timeMs } = readRootState(spaces);
  const open = holds.filter(({ untilMs, untilWallMs }) => timeMs < untilMs && wallMs < untilWallMs);
  return new Set(open.map(({ member }) => member));
}

const NONE: ReadonlySet<NodeId> = new Set();
