import { type HttpRoute, refusal } from '../http/http.ts';
import { readFilter } from './audit-filter.ts';
import type { AuditTrail } from './audit-trail.ts';

/** Creates the route `GET /audit`, which streams the audit log as lines of JSON. */
export function auditRoute(trail: Pick<AuditTrail, 'read'>): HttpRoute {
  return {
    path: '/audit',
    methods: ['GET'],
    access: { kind: 'permission', may: 'read', part: 'audit' },
    handle: ({ url = '/' }) => {
      const filter = readFilter(new URL(url, 'http://node').searchParams);
      if (typeof filter === 'string') return refusal(400, 'BAD_REQUEST', filter);
      return { status: 200, body: undefined, stream: trail.read(filter) };
    },
  };
}
