/**
 * Like `fetch`, but leaves no connection in the pool. The next request to that address could otherwise reuse the
 * connection of a process that has been stopped since.
 */
export function probe(url: string | URL, options: RequestInit = {}): Promise<Response> {
  const headers = new Headers(options.headers);
  headers.set('connection', 'close');
  return fetch(url, { ...options, headers });
}
