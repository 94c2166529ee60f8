type Metadata = Readonly<Record<string, string>>;

/**
 * Returns the registry metadata from which commands learn how a gateway would interpret a configuration.
 *
 * @param responseMs - its timeout for routes that set none, unless that is the built-in one
 */
export function gatewayMetadata(responseMs: number | undefined): Metadata {
  return responseMs === undefined ? {} : { responseTimeoutMs: String(responseMs) };
}

/** Returns each gateway's timeout in ms for routes that set none; undefined stands for the built-in one. */
export function responseTimeoutsOf(
  gateways: readonly { readonly meta: Metadata }[],
): readonly (number | undefined)[] {
  return gateways.map(({ meta }) => Number(meta['responseTimeoutMs']) || undefined);
}
