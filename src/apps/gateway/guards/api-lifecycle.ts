import type { ApiVersion } from '../../../routing/gateway-route.ts';

/** Returns the headers that announce an API's deprecation and sunset (RFC 9745, RFC 8594). */
export function lifecycleHeaders({ deprecatedMs, sunsetMs }: ApiVersion): Readonly<Record<string, string>> {
  return {
    ...(deprecatedMs !== undefined && { deprecation: `@${Math.floor(deprecatedMs / 1_000)}` }),
    ...(sunsetMs !== undefined && { sunset: new Date(sunsetMs).toUTCString() }),
  };
}

/** Whether an API is past its sunset date and no longer served. */
export function isPastSunset({ sunsetMs = Infinity }: ApiVersion): boolean {
  return Date.now() >= sunsetMs;
}

/** Returns the display name of an API, including its version. */
export function nameOfApi({ name, version }: ApiVersion): string {
  return version === undefined ? name : `${name} ${version}`;
}
