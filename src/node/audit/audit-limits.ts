const MIB = 1024 * 1024;

/** Limits of the audit log. */
export interface AuditLimits {
  /** Retention period of the audit log, in days. */
  readonly auditDays: number;
  /** Maximum total size of the audit files, in bytes. Above it, the oldest files are deleted before `auditDays` is over. */
  readonly auditBytesMax: number;
  /** A file is rotated and compressed when it reaches this many bytes, and once a day. */
  readonly auditFileBytes: number;
}

export const AUDIT_LIMITS: AuditLimits = {
  auditDays: 90,
  auditBytesMax: 1024 * MIB,
  auditFileBytes: 16 * MIB,
};
