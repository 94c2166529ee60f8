/** Predicates for the configuration strings that have a specific format. */

import { isIP } from 'node:net';
import { domainToASCII } from 'node:url';
import { PLACEHOLDER } from '../routes/path-rewrite.ts';

/** Whether the text is a host such as `shop.example.com`, or `*.example.com` for all subdomains. */
export function isHost(text: string): boolean {
  return text.length <= 255 && /^(\*\.)?[a-z\d_-]+(\.[a-z\d_-]+)*$/i.test(text);
}

/** Returns the Punycode form that requests use for a host such as `café.example`; undefined for any other text. */
export function asciiHost(text: string): string | undefined {
  const ascii = /^[^\s/:@]*$/.test(text) ? domainToASCII(text.replace(/^\*\./, '')) : '';
  return ascii === '' || ascii === text ? undefined : `${text.startsWith('*.') ? '*.' : ''}${ascii}`;
}

/** Whether the text is a path such as `/orders`, or `/orders/*` for everything under it. */
export function isPath(text: string): boolean {
  const path = text.endsWith('/*') ? text.slice(0, -1) : text;
  return /^\/[^*?#\\\s]*$/.test(path) && !/\/\.{0,2}\/|\/\.{1,2}$/.test(path);
}

/** Whether a path has a segment such as `:id` or `{id}`, which other routers treat as a parameter. */
export function hasParameter(path: string): boolean {
  return /\/(:\w|[^/]*\{)/.test(path);
}

/** Whether the text is a path with at most one placeholder per segment, such as `/users/{id}/*`. */
export function isPathPattern(text: string): boolean {
  return isPlainPath(text.replaceAll(PLACEHOLDER, 'x')) && !/\}[^/]*\{|\/:\w/.test(text);
}

/** Whether the text is a path with placeholders and an optional query, such as `/v2/*?user={id}`. */
export function isPathTemplate(text: string): boolean {
  const [, path = '', query = ''] = /^([^?]*)(?:\?(.+))?$/.exec(text.replaceAll(PLACEHOLDER, 'x')) ?? [];
  return isPlainPath(path) && /^[\w.~!$&'()*+,;=:@/?%[\]-]*$/.test(query) && !/\$\{?\d/.test(text);
}

/** Whether a path has no malformed escape, no escaped dot or null byte, and nothing of a regular expression. */
function isPlainPath(path: string): boolean {
  return isPath(path) && !/[{}[\]^|\p{Cc}\p{Cs}]|\$$|\(\.|%(?![\da-f]{2})|%2e|%00|\/\.\.?;/iu.test(path);
}

/** Whether the text is the value of a `Host` header, such as `api.example.com:8443`. */
export function isHostHeader(text: string): boolean {
  const [, name, literal = ''] = /^(?:([^:[*]+)|\[(.+)\])(?::\d{1,5})?$/.exec(text) ?? [];
  return name === undefined ? isIP(literal) === 6 : isHost(name);
}

/** Whether the text is a URL with at most a plain path, such as `http://10.0.0.5:8080/api`. */
export function isServiceUrl(text: string): boolean {
  const path = text.replace(/^https?:\/\/[^/?#]+/i, '') || '/';
  return isAddress(text) && isPlainPath(path) && !path.endsWith('*');
}

/** Whether the text is a URL, or a path such as `/new` on the requested host. */
export function isRedirect(text: string): boolean {
  return isAddress(text) || /^\/(?![/\\])[\x21-\x7e]*$/.test(text);
}

/** Whether the text is an `http` or `https` URL without credentials. */
export function isAddress(text: string): boolean {
  const url = urlOf(text);
  return url !== undefined && url.username === '' && url.password === '';
}

/** Whether the text is a URL without a path, such as `http://10.0.0.5:8080`. */
export function isOrigin(text: string): boolean {
  return isAddress(text) && /^https?:\/\/[^/?#]+\/?$/i.test(text);
}

/** Whether the text is an IP address, or a network such as `10.0.0.0/8`. */
export function isNetwork(text: string): boolean {
  const [, address = '', bits = '0'] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  const version = isIP(address);
  return version !== 0 && Number(bits) <= (version === 4 ? 32 : 128);
}

/** Whether the text is an HTML page. */
export function isPage(text: string): boolean {
  return /^\s*</.test(text);
}

/** Whether the text is the name of an HTML file. */
export function isPageFile(text: string): boolean {
  return /^[^<>\0]+\.html?$/i.test(text);
}

/** Whether the text is a key reference: `env:NAME`, or `sha256:` followed by 64 hex digits. */
export function isKeyReference(text: string): boolean {
  return /^(env:[A-Za-z_]\w*|sha256:[\da-f]{64})$/i.test(text);
}

/** Whether the text is a method and a URL, such as `GET /orders/1` or `GET https://shop.example.com/`. */
export function isSampleRequest(text: string): boolean {
  const [, address = ''] = /^[A-Z]+ (\S+)$/i.exec(text) ?? [];
  return address.startsWith('/') || isAddress(address);
}

function urlOf(text: string): URL | undefined {
  return /^https?:\/\//i.test(text) && URL.canParse(text) ? new URL(text) : undefined;
}
