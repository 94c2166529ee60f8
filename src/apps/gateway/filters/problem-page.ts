import Negotiator from 'negotiator';
import type { ErrorPages } from '../../../routing/gateway-route.ts';
import { escapeHtml } from '../../shared/escape-html.ts';

/** The values that an error page can show. */
export interface ShownProblem {
  readonly status: number;
  readonly title: string;
  readonly detail: string;
  readonly requestId: string;
}

/** Maximum number of media ranges that are read, which bounds the time for a long header. */
const RANGES_MAX = 100;
const PAGE_TYPE = 'text/html';
/** Media types of the response for non-browser clients. */
const JSON_TYPES = ['application/json', 'application/problem+json'];
/** A parameter other than the quality, such as `version=2`. With it, a range would match none of these types. */
const PARAMETER = /;(?!\s*q=)[^;,]*/g;

/**
 * Headers that describe the original body, and are dropped when an error page replaces it. They include
 * `Content-Security-Policy`, which would break the page's scripts.
 */
const BODY_HEADERS =
  /^(?:content-.*|etag|last-modified|accept-ranges|digest|repr-digest|cache-control|expires)$/i;

/** The built-in error page, used if the operator has configured none. */
const DEFAULT_PAGE = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>{{title}}</title>
<style>:root{color-scheme:light dark;font:16px/1.5 system-ui,sans-serif}body{max-width:40rem;margin:15vh auto;padding:0 1rem}</style>
<h1>{{title}}</h1>
<p>{{detail}}</p>
<p><small>Status {{status}}, request {{requestId}}</small></p>
</html>
`;

/** Whether a client prefers HTML to JSON, as browsers do (RFC 9110, section 12.5.1). */
export function prefersPage(accept: string | undefined): boolean {
  if (accept === undefined || !/text\/html/i.test(accept)) return false;
  // Of two named types with equal quality, the library takes the first. Sorted, that is JSON.
  const sorted = accept
    .toLowerCase()
    .replaceAll(PARAMETER, '')
    .split(',', RANGES_MAX)
    .map((range) => range.trim())
    .toSorted()
    .join();
  return new Negotiator({ headers: { accept: sorted } }).mediaType([...JSON_TYPES, PAGE_TYPE]) === PAGE_TYPE;
}

/** Renders the error page for a problem: the operator's page for its status, or the built-in one. */
export function problemPage(problem: ShownProblem, pages: ErrorPages = {}): string {
  return filled(pageFor(problem.status, pages) ?? DEFAULT_PAGE, problem);
}

/**
 * Renders the operator's page in place of a service's response; undefined if there is none for its status.
 *
 * @param title - reason phrase of the status
 */
export function replacedPage(
  status: number,
  title: string,
  requestId: string,
  pages: ErrorPages = {},
): string | undefined {
  const page = status < 400 ? undefined : pageFor(status, pages);
  return page === undefined ? undefined : filled(page, { status, title, detail: '', requestId });
}

/**
 * Rewrites a service's headers when an error page replaces the body. Unrelated headers, such as for authentication, stay.
 */
export function pageHeaders(headers: readonly string[]): string[] {
  const retained: string[] = [];
  for (let at = 0; at < headers.length; at += 2) {
    const name = headers[at] ?? '';
    const value = headers[at + 1] ?? '';
    if (!BODY_HEADERS.test(name)) retained.push(name, value);
  }
  // A cache must not serve the page to non-browser clients.
  const own = ['Cache-Control', 'no-store', 'Content-Type', 'text/html; charset=utf-8'];
  return [...retained, ...own];
}

function pageFor(status: number, pages: ErrorPages): string | undefined {
  return pages[status] ?? pages[`${Math.floor(status / 100)}xx`];
}

function filled(page: string, problem: ShownProblem): string {
  return page.replaceAll(/\{\{ *(status|title|detail|requestId) *\}\}/g, (_, name: keyof ShownProblem) =>
    escapeHtml(String(problem[name])),
  );
}
