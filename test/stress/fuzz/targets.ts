import { BACKUP_TARGET } from './backup-target.ts';
import { CERTIFICATE_TARGET } from './certificate-target.ts';
import { CLIENT_CONNECTION_TARGET } from './client-connection-target.ts';
import { ETCD_TARGET } from './etcd-target.ts';
import { FORWARDED_CALL_TARGET } from './forwarded-call-target.ts';
import type { Target } from './fuzz.ts';
import { HTTP1_TARGET } from './http1-target.ts';
import { HTTP2_TARGETS } from './http2-targets.ts';
import { LOG_TARGETS } from './log-target.ts';
import { MACHINE_TARGET } from './machine-target.ts';
import { PROXY_HEADER_TARGET } from './proxy-header-target.ts';
import { RAFT_TARGET } from './raft-target.ts';
import { WIRE_TARGETS } from './wire-targets.ts';

/** Everything that accepts external bytes or values. */
export const TARGETS: readonly Target[] = [
  ...WIRE_TARGETS,
  CLIENT_CONNECTION_TARGET,
  RAFT_TARGET,
  MACHINE_TARGET,
  ...LOG_TARGETS,
  BACKUP_TARGET,
  PROXY_HEADER_TARGET,
  HTTP1_TARGET,
  ...HTTP2_TARGETS,
  FORWARDED_CALL_TARGET,
  ETCD_TARGET,
  CERTIFICATE_TARGET,
];
