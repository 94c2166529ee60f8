import type { AuthMode } from '../../core/machine/store/auth/auth-types.ts';
import { formatHostPort } from '../../lib/text/format-host-port.ts';
import { isLoopback } from '../../lib/text/is-loopback.ts';
import type { Alarm } from '../../wire/client-frames.ts';
import type { Address } from '../address.ts';
import type { TlsSettings } from './tls-settings.ts';

export interface ExposureInfo {
  /** Address at which the node listens. */
  readonly listen: Address;
  /** TLS mode. Undefined if all connections are plaintext. */
  readonly tls: TlsSettings['mode'] | undefined;
  readonly authMode: AuthMode;
}

/** Whether nodes on other hosts can join through this node without a certificate. */
export function isOpenToNodes({ listen, tls }: Omit<ExposureInfo, 'authMode'>): boolean {
  return tls !== 'require' && !isLocalOnly(listen.host);
}

/** Returns an alarm if processes on other hosts can eavesdrop on this node or have unrestricted access to it. */
export function exposureAlarm({ listen, tls, authMode }: ExposureInfo): Alarm | undefined {
  if (isLocalOnly(listen.host)) return undefined;
  const problems = [
    ...(tls === undefined ? ['it has no TLS (`--tls-cert`)'] : []),
    ...(tls === 'accept'
      ? ['it also accepts plaintext connections (prevent that with `--tls require`)']
      : []),
    ...(authMode === 'on' ? [] : ['permissions are not enforced (`npx kvorum auth enable`)']),
  ];
  if (problems.length === 0) return undefined;
  const message = `other hosts can reach this node at ${formatHostPort(listen.host, listen.port)}, and ${problems.join(', and ')}`;
  return { code: 'UNPROTECTED', kind: 'unprotected', message };
}

function isLocalOnly(host: string): boolean {
  return host === 'localhost' || isLoopback(host);
}
