import { destinationOf } from '../destination-of.ts';
import type { RouteTable } from '../gateway-route.ts';
import type { GatewaySettings } from '../gateway-settings.ts';
import { isRefused } from '../request-target.ts';
import { sampleRequest } from '../sample-request.ts';

/** An entry of `samples` whose request would not reach the expected service. */
export interface FailedSample {
  readonly request: string;
  readonly expected: string;
  readonly reached: string;
}

/** Routes the requests of `samples` with the configuration's table, and returns those that go elsewhere. */
export function failedSamples({ samples = [] }: GatewaySettings, table: RouteTable): readonly FailedSample[] {
  return samples.flatMap(({ request, headers, reaches }) => {
    const [method = '', address = ''] = request.split(' ');
    const sample = sampleRequest(method, address, headers);
    const matched = typeof sample === 'string' ? undefined : table.find(sample);
    const isServed =
      matched !== undefined &&
      typeof sample !== 'string' &&
      !isRefused(matched, sample) &&
      table.findBypassed?.(matched, sample) === undefined;
    const route = isServed ? matched : undefined;
    const isRight =
      route === undefined ? reaches === 'nothing' : route.targets.some(({ service }) => service === reaches);
    const reached = route === undefined ? 'nothing' : destinationOf(route);
    return isRight ? [] : [{ request, expected: reaches, reached }];
  });
}

/** Words a failed sample, as in `GET /a must reach a, not b`. */
export function describeFailedSample({ request, expected, reached }: FailedSample): string {
  return `${request} must reach ${expected}, not ${reached}`;
}
