import { PROTOCOL_VERSION } from '../lib/base/version.ts';

type Metadata = Readonly<Record<string, string>>;

/**
 * Returns the registry metadata from which commands learn how a gateway would interpret a configuration.
 *
 * @param responseMs - its timeout for routes that set none, unless that is the built-in one
 */
export function gatewayMetadata(responseMs: number | undefined): Metadata {
  return {
    // Supported clients may refuse to store `forwardAuth` while a gateway without this field is registered.
    configVersion: String(PROTOCOL_VERSION),
    ...(responseMs !== undefined && { responseTimeoutMs: String(responseMs) }),
  };
}

/** Whether a gateway belongs to the previous release, which has other defaults. */
export function isEarlierGateway({ meta }: { readonly meta: Metadata }): boolean {
  return !(Number(meta['configVersion']) >= PROTOCOL_VERSION);
}

/** Returns each gateway's timeout in ms for routes that set none; undefined stands for the built-in one. */
export function responseTimeoutsOf(
  gateways: readonly { readonly meta: Metadata }[],
): readonly (number | undefined)[] {
  return gateways.map(({ meta }) => Number(meta['responseTimeoutMs']) || undefined);
}
