import type { IncomingMessage } from 'node:http';
import {
  COST_GROUPINGS,
  COST_WINDOW_MS_MAX,
  type CostQuery,
  DEFAULT_COST_QUERY,
  PREFIX_DEPTH_MAX,
} from '../../lib/metrics/node-costs.ts';
import type { WhoamiSource } from '../auth/whoami-route.ts';
import { type HttpRoute, refusal } from '../http/http.ts';
import type { CostHistory } from './cost-history.ts';
import { identifyViewer } from './data-viewer.ts';
import { reportCosts } from './report-costs.ts';

const USAGE = `by is one of ${COST_GROUPINGS.join(', ')}, windowMs at most ${COST_WINDOW_MS_MAX}, and depth at most ${PREFIX_DEPTH_MAX}`;

/** Creates the route `GET /costs`. It shows the shares as metrics do, and names only what the caller may know. */
export function costsRoute(source: WhoamiSource, history: () => CostHistory): HttpRoute {
  return {
    path: '/costs',
    methods: ['GET', 'HEAD'],
    access: { kind: 'permission', may: 'read', part: 'metrics' },
    handle: async (request) => {
      const query = readQuery(request);
      if (query === undefined) return refusal(400, 'BAD_REQUEST', USAGE);
      const viewer = await identifyViewer(request, source);
      return { status: 200, body: reportCosts(history().read(query.windowMs), query, viewer) };
    },
  };
}

function readQuery({ url = '/' }: IncomingMessage): CostQuery | undefined {
  const given = { ...DEFAULT_COST_QUERY, ...Object.fromEntries(new URL(url, 'http://node').searchParams) };
  const by = COST_GROUPINGS.find((each) => each === given.by);
  const windowMs = readCount(given.windowMs, COST_WINDOW_MS_MAX);
  const depth = readCount(given.depth, PREFIX_DEPTH_MAX);
  return by === undefined || windowMs === undefined || depth === undefined
    ? undefined
    : { by, windowMs, depth };
}

function readCount(given: unknown, max: number): number | undefined {
  const count = Number(given);
  return Number.isInteger(count) && count >= 1 && count <= max ? count : undefined;
}
