/** Metadata field with the keep-alive timeout in ms of a joined HTTP/1 server. */
export const KEEP_ALIVE_FIELD = 'keepAliveMs';
/** Metadata field with the space-separated names of the reports that an instance serves about itself. */
export const REPORTS_FIELD = 'tells';
/** Metadata field that identifies the primary process of a `node:cluster` worker. */
export const PRIMARY_FIELD = 'primaryProcess';
/** Metadata field with the port of those reports, if it is not the instance's own. */
export const REPORTS_PORT_FIELD = 'tellsPort';
/** Metadata field by which gateways recognize Kvorum's own shop, which authenticates its callers. */
export const SHOP_MARK = 'kvorumShop';
/** The metadata fields that only Kvorum reads, and that tables omit. */
export const INTERNAL_FIELDS: ReadonlySet<string> = new Set([
  KEEP_ALIVE_FIELD,
  REPORTS_FIELD,
  REPORTS_PORT_FIELD,
  PRIMARY_FIELD,
  SHOP_MARK,
]);
/** Word in `REPORTS_FIELD` by which a joined server asks callers to name the target of each request. */
export const TARGET_WORD = 'target';

/**
 * Whether a server has registered itself, knows the name of its service, and hides a request's target from its handlers.
 * Any other registration may be an alias.
 */
export function takesTarget(meta: Readonly<Record<string, string>>): boolean {
  return meta[REPORTS_FIELD]?.split(' ').includes(TARGET_WORD) === true;
}
