/** Schemas of the configuration strings that have a specific format. Each explains why a string is invalid. */

import { METHODS } from 'node:http';
import { isIP } from 'node:net';
import { type TString, Type } from 'typebox';
import { nearestWord } from '../../lib/base/nearest-word.ts';
import { type DurationRule, describeDurations, durationWithin } from '../../lib/text/duration.ts';
import { readSize, SIZES } from '../../lib/text/size.ts';
import { parseTimestamp } from '../../lib/text/timestamp.ts';
import { isChangeable } from '../filters/header-rules.ts';
import { parseTokenLocation } from '../parse-token-location.ts';
import { CACHE_DURATION_RANGE, readRateLimit, TIMEOUT_RANGE } from '../units.ts';
import {
  asciiHost,
  hasParameter,
  isAddress,
  isHost,
  isHostHeader,
  isKeyReference,
  isNetwork,
  isOrigin,
  isPage,
  isPageFile,
  isPath,
  isPathPattern,
  isPathTemplate,
  isRedirect,
  isSampleRequest,
  isServiceUrl,
} from './string-formats.ts';

/** Pattern of the names of policies, services and other configuration entries. */
export const NAME = '^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$';

/** Pattern of header names. */
export const HEADER_NAME = "^[\\w!#$%&'*+.^`|~-]+$";

const HOST_CHOICES = ['client', 'address'];

export const time: TString = timeOf(TIMEOUT_RANGE);
export const longTime: TString = timeOf(CACHE_DURATION_RANGE);
export const size: TString = amountOf((given) => readSize(given) !== undefined, SIZES);
export const date: TString = textOf(
  (given) => parseTimestamp(given) !== undefined,
  'a date such as `2027-01-31`',
);
export const method: TString = textOf(
  (given) => METHODS.includes(given.toUpperCase()),
  'a method such as `GET`',
  (given) => {
    const nearest = nearestWord(given, METHODS);
    return nearest === undefined ? undefined : `is not a method; did you mean \`${nearest}\`?`;
  },
);
export const host: TString = textOf(
  isHost,
  'a host such as `shop.example.com` or `*.example.com`, without a port',
  (given) => {
    if (given === '*') return 'must be omitted to match any host';
    const ascii = asciiHost(given);
    return ascii === undefined ? undefined : `must be written as it appears in requests: \`${ascii}\``;
  },
);
export const serverName: TString = textOf(
  (given) => isIP(given) > 0 || (isHost(given) && !given.startsWith('*')),
  'a host name or an IP address, without a port',
);
export const certifiedHost: TString = textOf(
  (given) => isHost(given) && !given.startsWith('*') && isIP(given) === 0,
  'a host such as `shop.example.com`',
  (given) =>
    given.startsWith('*.')
      ? 'must not be a wildcard, because the CA validates each host separately'
      : undefined,
);
export const email: TString = textOf(
  (given) => /^[^\s@,?]+@[^\s@,?]+$/.test(given),
  'an address such as `ann@example.com`',
);
export const secureAddress: TString = textOf(
  (given) => isAddress(given) && /^https:/i.test(given),
  'a URL that starts with `https://`',
);
export const path: TString = textOf(
  (given) => isPath(given) && !hasParameter(given),
  'a path such as `/orders` or `/orders/*`, with `*` only after the last slash',
  (given) =>
    hasParameter(given)
      ? 'must have no parameters: end it with `/*`; the rules of `rewrite` can capture segments'
      : undefined,
);
export const healthPath: TString = textOf(
  (given) => /^\/[^\s\\#*]*$/.test(given),
  'a path such as `/healthz`',
);
export const address: TString = textOf(
  isAddress,
  'a URL that starts with `https://` or `http://`, without a password',
);
export const redirect: TString = textOf(
  isRedirect,
  'a URL such as `https://example.com`, or a path such as `/new`',
);
export const target: TString = textOf(
  (given) => new RegExp(NAME).test(given),
  'the name of a service; its address belongs in `services`, as one of its `urls`',
);
export const serviceUrl: TString = textOf(
  isServiceUrl,
  'a URL without a query, such as `http://10.0.0.5:8080` or `https://example.com/api`',
);
export const hostHeader: TString = textOf(
  (given) => isHostHeader(given) && nearestWord(given, HOST_CHOICES) === undefined,
  'a host such as `api.example.com`, optionally with a port',
  (given) =>
    HOST_CHOICES.includes(given)
      ? `must be a name; \`${given}\` belongs in the service's \`host\``
      : undefined,
);
export const serviceHost: TString = textOf(
  (given) =>
    HOST_CHOICES.includes(given) || (isHostHeader(given) && nearestWord(given, HOST_CHOICES) === undefined),
  '`client`, `address` or a host such as `api.example.com`',
);
export const pathPattern: TString = textOf(
  isPathPattern,
  'a pattern such as `/users/{id}/*`, with at most one placeholder per segment, and no regular expression',
);
export const pathTemplate: TString = textOf(
  isPathTemplate,
  'a path such as `/v2/*` or `/users/{id}?full=1`, with `*` only after the last slash',
  (given) => (/\$\{?\d/.test(given) ? 'must name its captures, as in `{id}`, instead of `$1`' : undefined),
);
export const requestTarget: TString = textOf(
  (given) => /^\/[\x21\x22\x24-\x7e]*$/.test(given),
  'a path such as `/oauth2/auth`, optionally with a query',
);
export const page: TString = textOf(
  (given) => given === '*' || isOrigin(given),
  'an origin such as `https://example.com`, or `*`',
);
export const errorPage: TString = textOf(
  (given) => isPage(given) || isPageFile(given),
  'HTML that starts with `<`, or the name of a file that ends with `.html`',
);
export const changeableHeader: TString = textOf(
  (given) => new RegExp(HEADER_NAME).test(given) && isChangeable(given),
  'the name of a header, such as `x-beta`',
  (given) => (isChangeable(given) ? undefined : 'is set by the gateway itself'),
);
export const headerValue: TString = textOf(
  (given) => !/[^\t\P{Cc}]/u.test(given),
  'a string without line breaks',
);
export const network: TString = textOf(isNetwork, 'an IP address, or a network such as `10.0.0.0/8`');
export const rateLimit: TString = textOf(
  (given) => readRateLimit(given) !== undefined,
  'a limit such as `300/s`, `20/s per user`, `5000/d per key` or `100/m per address`',
);
export const keyReference: TString = textOf(
  isKeyReference,
  '`env:NAME` or `sha256:HASH`, never the key itself',
);
export const variable: TString = textOf(
  (given) => /^env:\w+$/.test(given),
  'a variable such as `env:ACME_KEY`, never the key itself',
);
export const tokenLocation: TString = textOf(
  (given) => parseTokenLocation(given) !== undefined,
  'a location such as `query:access_token` or `cookie:session`',
);
export const request: TString = textOf(isSampleRequest, 'a method and a URL, such as `GET /orders/1`');

function timeOf(rule: DurationRule) {
  return amountOf((given) => durationWithin(given, rule) !== undefined, describeDurations(rule));
}

function amountOf(isGood: (text: string) => boolean, rule: string) {
  return textOf(isGood, rule, (given) => `must be ${rule}, not \`${given.slice(0, 40)}\``);
}

/**
 * @param rule - what the string must be, for the error message
 * @param explain - returns a more specific message for an invalid string, if there is one
 */
function textOf(
  isGood: (text: string) => boolean,
  rule: string,
  explain: (text: string) => string | undefined = () => undefined,
) {
  return Type.Refine(Type.String({ description: rule }), isGood, (given) => {
    if (given !== given.trim()) return 'has leading or trailing whitespace; remove it';
    return explain(given) ?? `must be ${rule}`;
  });
}
