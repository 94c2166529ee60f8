/** Fields of an instance in the registry. */
interface Registered {
  readonly status: string;
  readonly meta: Readonly<Record<string, string>>;
  readonly wasDrained?: true;
}

/** Metadata field of an instance that has joined with `heartbeatGraceMs`. */
export const GRACE_FIELD = 'heartbeatGraceMs';

/** Whether a critical instance keeps its traffic, provided that it confirms its identity and readiness to its callers. */
export function isInGrace({ status, meta, wasDrained }: Registered): boolean {
  return status === 'critical' && meta[GRACE_FIELD] !== undefined && wasDrained !== true;
}
