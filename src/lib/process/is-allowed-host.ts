import { isIP } from 'node:net';

/** DNS rebinding protection: whether a `Host` header is empty, an IP address or localhost, or has a name such as `*.example.com`. */
export function isAllowedHost(host: string, names: readonly string[]): boolean {
  const name = hostNameOf(host);
  return (
    host === '' ||
    isIP(name) !== 0 ||
    name === 'localhost' ||
    names.some((each) => [name, name.replace(/^[^.]+(?=\.)/, '*')].includes(hostNameOf(each)))
  );
}

/** Returns a host without its port and brackets, in lower case. */
export function hostNameOf(host: string): string {
  return (/^\[([^\]]+)\]/.exec(host)?.[1] ?? host.replace(/:\d+$/, '')).toLowerCase();
}
