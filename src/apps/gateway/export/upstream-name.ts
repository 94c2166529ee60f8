import { parseJsonOr } from '../../../lib/base/parse-json.ts';

/**
 * Returns a service's unique upstream name for nginx and HAProxy. The `kvorum-` prefix avoids clashes with the user's
 * own hosts and sections. Characters outside `a-z0-9_-` are hex-encoded; this includes capitals, because nginx ignores
 * case in these names.
 */
export function upstreamName(service: string): string {
  return `kvorum-${service.replaceAll(/[^a-z0-9_-]/gu, codesOf)}`;
}

function codesOf(sign: string): string {
  return Array.from(Buffer.from(sign), (byte) => `.${byte.toString(16).padStart(2, '0')}`).join('');
}

/** Quotes text as a JSON string of printable ASCII, which cannot break out of a comment or a line. */
export function quoted(text: string): string {
  return JSON.stringify(text).replaceAll(
    /[^ -~]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** Returns the comment line written above a service. `servicesIn` parses these lines to list the services of a file. */
export function serviceComment(service: string): string {
  return `# Service ${quoted(service)}`;
}

/** Returns the services of an exported file. */
export function servicesIn(text: string): readonly string[] {
  return Array.from(
    text.matchAll(/^# Service ("(?:[^"\\\n]|\\.)*")$/gm),
    ([, name = '""']) => parseJsonOr<string>(name, ''), // Invalid if the line was edited by hand.
  ).filter((name) => name !== '');
}
