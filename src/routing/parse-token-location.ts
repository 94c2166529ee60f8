import type { TokenLocation } from './gateway-route.ts';

/** Parses a token location such as `query:access_token` or `cookie:session`; undefined if it is invalid. */
export function parseTokenLocation(text: string): TokenLocation | undefined {
  const [, kind, name] = /^(query|cookie):([\w.-]{1,64})$/.exec(text) ?? [];
  return name === undefined ? undefined : { kind: kind === 'query' ? 'query' : 'cookie', name };
}

/** Formats a token location as {@link parseTokenLocation} parses it. */
export function formatTokenLocation({ kind, name }: TokenLocation): string {
  return `${kind}:${name}`;
}
