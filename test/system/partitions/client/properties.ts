/** The manual's guarantees to an application, each after what its checks count. */
export const PROPERTIES = {
  'exactly once': 'writes: none applies twice',
  outcomes: 'outcomes and error codes: they are truthful',
  deadlines: 'calls: they settle by their deadline',
  reads: 'reads: they are as fresh as their level',
  'watches from now': 'events: watches without a start revision miss none',
  'watches from a revision': 'events: watches from a revision or a state miss none',
  mirrors: 'states: mirrors show whole revisions, and catch up',
  'service views': 'views and registrations: they converge',
  leases: 'lease checks: valid at first, aborted before they expire',
  locks: 'lock checks: one holder, rising tokens, none left',
  orders: 'orders, payments and refunds: each applies once',
  jobs: 'job checks: each is enqueued once, and completes',
  recovery: 'calls: they complete after the heal',
  close: 'closed clients: no timer, socket or call is left',
  invariants: 'states of links and connections: they are legal',
} as const;

export type Property = keyof typeof PROPERTIES;
