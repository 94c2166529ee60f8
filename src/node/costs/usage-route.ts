import type { IncomingMessage } from 'node:http';
import { setImmediate as nextRound } from 'node:timers/promises';
import { textKey } from '../../lib/base/binary-string.ts';
import type { WhoamiSource } from '../auth/whoami-route.ts';
import { type HttpRoute, type NodeHttpResponse, refusal } from '../http/http.ts';
import { identifyViewer } from './data-viewer.ts';
import { measureUsage } from './measure-usage.ts';

/** Maximum number of measurements at once. Each takes a step between two turns of the node. */
const MEASUREMENTS_MAX = 2;

/**
 * Creates the route `GET /usage`, with the optional parameter `prefix`.
 *
 * @param customMachines - names of the node's custom state machines
 */
export function usageRoute(source: WhoamiSource, customMachines: () => readonly string[]): HttpRoute {
  let running = 0;
  const measure = async (request: IncomingMessage): Promise<NodeHttpResponse> => {
    const given = new URL(request.url ?? '/', 'http://node').searchParams.get('prefix');
    const prefix = given === null ? undefined : textKey(given);
    const viewer = await identifyViewer(request, source);
    const tree = source.records();
    if (tree === undefined || viewer.user === undefined)
      return refusal(503, 'TOO_BUSY', 'this node has not caught up: try another one');
    // Even the size of a prefix would confirm that it exists.
    if (prefix !== undefined && !viewer.mayRead(prefix))
      return refusal(403, 'DENIED', `${viewer.user} may not read all keys with this prefix`);
    const steps = measureUsage(tree, { prefix, machines: ['registry', ...customMachines()] }, viewer);
    for (;;) {
      const step = steps.next();
      if (step.done === true) return { status: 200, body: step.value };
      await nextRound();
      if (source.records() !== tree || request.socket.destroyed)
        return refusal(503, 'TOO_BUSY', 'this node has replaced its state meanwhile');
    }
  };
  return {
    path: '/usage',
    methods: ['GET'],
    access: { kind: 'permission', may: 'read', part: 'status' },
    handle: async (request) => {
      if (running === MEASUREMENTS_MAX)
        return refusal(
          503,
          'TOO_BUSY',
          `this node measures its usage for ${MEASUREMENTS_MAX} callers already`,
        );
      running++;
      return measure(request).finally(() => running--);
    },
  };
}
