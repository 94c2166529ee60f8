/** Messages between `kvorum up` and the `kvorum run` process of a service, over their IPC channel. */

import { IS_SUPERVISED } from './exit-with-supervisor.ts';

/** What a healthy instance has passed: its health path responds, only its port is open, or only its process runs. */
export type HealthCheck = 'path' | 'port' | 'process';

/** The state of one instance. */
export interface InstanceState {
  /** `replacing`: the previous instance has stopped on request, so later reports are about its replacement. */
  readonly state: 'replacing' | 'healthy' | 'unhealthy' | 'failed' | 'removed';
  /** Why it is unhealthy or has failed. */
  readonly reason?: string;
  readonly check?: HealthCheck;
}

export interface InstanceReport extends InstanceState {
  /** Which of the service's instances on this host; the first is 0. Absent if the report is about all of them. */
  readonly slot?: number;
}

/** Asks a process with several instances to replace one. */
export interface ReplaceMessage {
  readonly replace: number;
}

/** Sends a report to the supervisor, if there is one. */
export function reportToSupervisor(report: InstanceReport): void {
  // The callback ignores the error of an IPC channel that is closing. Without it, the error would be uncaught.
  if (IS_SUPERVISED && process.connected) process.send?.(report, () => undefined);
}

/** Calls `replace` with the slot of each instance that the supervisor, if there is one, asks to replace. */
export function onReplaceMessage(replace: (slot: number) => void): void {
  if (IS_SUPERVISED) process.on('message', (message: ReplaceMessage) => replace(message.replace));
}
