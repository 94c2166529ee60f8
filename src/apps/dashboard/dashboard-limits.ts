/** Limits of a dashboard. */
export interface DashboardLimits {
  /** Interval between polls of all nodes' status, in ms. */
  readonly pollMs: number;
  /** Timeout for a node's status response, in ms. */
  readonly responseTimeoutMs: number;
  /** Time in ms for which service changes are batched. */
  readonly collectMs: number;
  /** Time in ms without events after which the page gets a heartbeat. */
  readonly heartbeatMs: number;
  /** Maximum number of services per event. */
  readonly rowsMax: number;
  /** Maximum number of notes (one-sentence descriptions of problems) shown per node or service. */
  readonly notesMax: number;
  /** Maximum length of a note, in characters. */
  readonly noteLengthMax: number;
  /** Maximum number of open `ClusterView`s. Each user has one, which all of that user's pages share. */
  readonly viewsMax: number;
  /** Maximum number of open pages. */
  readonly pagesMax: number;
  /** Time in ms after a user's last page closes until that user's `ClusterView` is closed. */
  readonly idleMs: number;
  /** Maximum number of SQL statements that run at once, and of the copies that are kept for them. */
  readonly sqlStatementsMax: number;
  /** Time in ms after which a SQL statement is stopped, including the time to load its collections. */
  readonly sqlTimeoutMs: number;
  /** Memory limit of one copy and its statement. */
  readonly sqlMemoryBytesMax: number;
  /** Maximum number of rows that the SQL page shows. */
  readonly sqlRowsMax: number;
}

export const DASHBOARD_LIMITS: DashboardLimits = {
  pollMs: 1_000,
  responseTimeoutMs: 1_000,
  collectMs: 200,
  heartbeatMs: 5_000,
  rowsMax: 500,
  notesMax: 3,
  noteLengthMax: 200,
  viewsMax: 20,
  pagesMax: 100,
  idleMs: 10_000,
  sqlStatementsMax: 2,
  sqlTimeoutMs: 60_000,
  sqlMemoryBytesMax: 1_024 * 1_024 * 1_024,
  sqlRowsMax: 1_000,
};
