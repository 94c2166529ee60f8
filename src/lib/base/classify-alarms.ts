import type { AlarmKind } from './alarm-kind.ts';

interface ReportedAlarm {
  readonly code: string;
  readonly message: string;
  readonly kind: AlarmKind;
  readonly subject?: number;
}

export interface ClassifiedAlarm extends Required<ReportedAlarm> {
  /** The node that has raised the alarm. Unless it names another, it is also the `subject`. */
  readonly reporter: number;
}

/** Returns the alarms of a node's status, each with its reporter and its subject. */
export function classifyAlarms(status: {
  readonly nodeId: number;
  readonly alarms: readonly ReportedAlarm[];
}): readonly ClassifiedAlarm[] {
  const { nodeId, alarms } = status;
  return alarms.map((alarm) => ({ ...alarm, subject: alarm.subject ?? nodeId, reporter: nodeId }));
}
