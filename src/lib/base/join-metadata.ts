/** Metadata field with the keep-alive timeout in ms of a joined HTTP/1 server. */
export const KEEP_ALIVE_FIELD = 'keepAliveMs';
/** Metadata field with the space-separated names of the reports that an instance serves about itself. */
export const REPORTS_FIELD = 'tells';

/**
 * Whether a server has registered itself, and so knows the name of its service. Any other registration may be an alias.
 * Releases before 0.22 set neither field for HTTP/2 with TLS.
 */
export function isJoined(meta: Readonly<Record<string, string>>): boolean {
  return meta[KEEP_ALIVE_FIELD] !== undefined || meta[REPORTS_FIELD] !== undefined;
}
