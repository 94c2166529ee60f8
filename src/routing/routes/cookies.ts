/** Splits the `Cookie` header into its `name=value` pairs. */
export function cookiesOf(header: string): readonly string[] {
  return header.split(/; */);
}

/** Parses one pair of the `Cookie` header. */
export function cookieIn(part: string): readonly [name: string, value: string] {
  const equals = part.indexOf('=');
  // Some servers quote the value (RFC 6265, section 4.1.1).
  return [part.slice(0, Math.max(0, equals)).trim(), part.slice(equals + 1).replace(/^"(.*)"$/, '$1')];
}

/** Whether the header contains a cookie with this value. */
export function hasCookie(header: string, name: string, value: string): boolean {
  return cookiesOf(header).some((part) => {
    const [found, content] = cookieIn(part);
    return found === name && content === value;
  });
}
