/** An origin pattern for all subdomains. A wildcard anywhere else has no meaning. */
export const SUBDOMAINS: RegExp = /^https?:\/\/\*\.[^*]+$/i;

/** Whether the configuration lists an origin, exactly or through a subdomain wildcard. A bare `*` does not count. */
export function listsOrigin(origins: readonly string[], origin: string): boolean {
  return origins.some((each) => {
    if (each === origin) return each !== '*';
    const [scheme = '', domain] = each.split('*', 2);
    if (domain === undefined || !SUBDOMAINS.test(each)) return false;
    const subdomain = origin.slice(scheme.length, -domain.length);
    return `${scheme}${subdomain}${domain}` === origin && /^[\w-]+(?:\.[\w-]+)*$/.test(subdomain);
  });
}
