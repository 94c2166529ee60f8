import { SIGNING_SECRET_STORE_KEYS } from '../../../../lib/base/gateway-store-keys.ts';
import { AUTH } from './auth-requests.ts';

/** A command without any of these texts has no secret. */
const MARKERS: readonly string[] = [AUTH, ...SIGNING_SECRET_STORE_KEYS];

/** Whether encoded commands may contain the cluster's secret or a gateway's signing key. It decodes nothing. */
export function mayContainSecret(bytes: Uint8Array): boolean {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  return MARKERS.some((marker) => buffer.includes(marker));
}
