import { expect, test } from 'vitest';
import {
  readSettings,
  type ReadSettingsOptions,
} from '../../../../src/apps/gateway/settings/reading/read-settings.ts';
import { findSettingsErrors } from '../../../../src/routing/checking/check-settings.ts';
import { isPath } from '../../../../src/routing/checking/string-formats.ts';

function errorsOf(content: string | Uint8Array, options?: Omit<ReadSettingsOptions, 'file'>): string {
  try {
    return JSON.stringify(readSettings(content, { file: 'gateway.yaml', ...options }));
  } catch (error) {
    expect(error).toMatchObject({ code: 'CONFIG_INVALID' });
    return (error as Error).message;
  }
}

const SMALL = `# routes of the shop
routes:
  - path: /orders/*
    to: orders
    use: customer
policies:
  customer: { auth: session, rateLimit: 20/s per user }
`;
const SMALL_VALUE = {
  routes: [{ path: '/orders/*', to: 'orders', use: 'customer' }],
  policies: { customer: { auth: 'session', rateLimit: '20/s per user' } },
};

function bytes(encoding: BufferEncoding, text: string): Buffer {
  return Buffer.from(text, encoding);
}

test('YAML and JSON configuration is parsed in UTF-8 or UTF-16, with any line endings', () => {
  const forms = [
    SMALL,
    SMALL.replaceAll('\n', '\r\n'),
    SMALL.replaceAll('\n', '\r'),
    SMALL.replaceAll(': ', ':\u00a0'),
    `\uFEFF${SMALL}`,
    bytes('utf8', `\uFEFF${SMALL}`),
    bytes('utf16le', `\uFEFF${SMALL}`),
    bytes('utf16le', `\uFEFF${SMALL}`).swap16(),
    JSON.stringify(SMALL_VALUE),
    JSON.stringify(SMALL_VALUE, undefined, '\t'),
  ];
  for (const form of forms) expect(readSettings(form, { file: 'gateway.yaml' })).toEqual(SMALL_VALUE);
});

test('a number in a string field is read exactly as written', () => {
  const text = 'routes: [{ path: /a, to: a, version: 1.10, query: { page: 2, all: true } }]';
  expect(readSettings(text, { file: 'f' }).routes?.[0]).toMatchObject({
    version: '1.10',
    query: { page: '2', all: 'true' },
  });
});

test('unambiguous alternative spellings are accepted', () => {
  const text = `
shop: no
trustedProxies: 10.0.0.0/8
routes:
  - { path: /a/*, to: { a: 95%, b: "5" }, strip: yes, maxBody: 10mb, use: staff }
policies: { staff: { auth: session, roles: staff } }
services: { a: { urls: http://127.0.0.1:8080, sticky: On } }
samples: [{ request: get /a/1, reaches: a }]
`;
  expect(readSettings(text, { file: 'f' })).toEqual({
    shop: false,
    trustedProxies: ['10.0.0.0/8'],
    routes: [{ path: '/a/*', to: { a: 95, b: 5 }, strip: true, maxBody: '10mb', use: 'staff' }],
    policies: { staff: { auth: 'session', roles: ['staff'] } },
    services: { a: { urls: ['http://127.0.0.1:8080'], sticky: true } },
    samples: [{ request: 'get /a/1', reaches: 'a' }],
  });
});

test('configuration in the syntax of other gateways gets errors that show the correct form', () => {
  const text = `routes:
  - { path: /users/:id, to: users }
  - { path: '/users/{id}', service: users }
  - { path: [/a, /b], to: http://127.0.0.1:3000, method: GTE }
  - { path: ‘/a’, to: users, auth: session, sticky: true }
  - { host: '*', to: users, headers: { 'x beta': a } }
  - { host: münchen.example, to: users, redirect: //example.com }
  - {path:/c, to: users}
  - { path: /d, to: "users " }
host: example.com
services: { users: { health: http://users/healthz } }
`;
  expect(errorsOf(text)).toMatchInlineSnapshot(`
    "gateway.yaml:
      routes[0].path, line 2: must have no parameters: end it with \`/*\`; the rules of \`rewrite\` can capture segments
      routes[1].service, line 3: there is no such field; did you mean \`to\`?
      routes[1].path, line 3: must have no parameters: end it with \`/*\`; the rules of \`rewrite\` can capture segments
      routes[2].path, line 4: must be a path such as \`/orders\` or \`/orders/*\`, with \`*\` only after the last slash, not a list
      routes[2].method, line 4: is not a method; did you mean \`GET\`?
      routes[2].to, line 4: must be the name of a service; its address belongs in \`services\`, as one of its \`urls\`
      routes[3].auth, line 5: there is no such field here; it belongs in one of the \`policies\`, which the route selects with \`use\`
      routes[3].sticky, line 5: there is no such field here; it belongs in \`services\`
      routes[3].path, line 5: starts with a curly quote; write \`"\` instead
      routes[4].host, line 6: must be omitted to match any host
      routes[4].headers["x beta"], line 6: must be the name of a header, such as \`x-beta\`
      routes[5].host, line 7: must be written as it appears in requests: \`xn--mnchen-3ya.example\`
      routes[5].redirect, line 7: must be a URL such as \`https://example.com\`, or a path such as \`/new\`
      routes[6]["path:/c"], line 8: there is no such field; write a space after \`path:\`
      routes[7].to, line 9: has leading or trailing whitespace; remove it
      host, line 10: there is no such field here; it belongs in \`routes\`
      services.users.health, line 11: must be a path such as \`/healthz\`"
  `);
});

test('all errors are reported at once, with line numbers and suggested names', () => {
  const text = `routes:
  - path: /a/*
    too: a
    use: custmer
  - path: /v1/users*
    to: { a: -1 }
    timeout: 15
    method: [GET, 7]
  - { host: 'a:80', redirect: example.com }
services:
  a:
    sticky: maybe
    balance: fast
issuers:
  login: { issuer: x }
  a b: {}
policies:
  customer:
  staff: { auth: [logn], maxbody: 1MB }
consumers: { robot: { key: 1234 } }
`;
  expect(errorsOf(text)).toMatchInlineSnapshot(`
    "gateway.yaml:
      routes[0].too, line 3: there is no such field; did you mean \`to\`?
      routes[0].use, line 4: there is no policy \`custmer\`; did you mean \`customer\`?
      routes[1].path, line 5: must be a path such as \`/orders\` or \`/orders/*\`, with \`*\` only after the last slash
      routes[1].to.a, line 6: must be at least 0
      routes[1].timeout, line 7: must be a duration such as \`500ms\`, \`90s\`, \`1h30m\` or \`2w\`, up to 24d, not \`15\`
      routes[1].method[1], line 8: must be a method such as \`GET\`
      routes[2].host, line 9: must be a host such as \`shop.example.com\` or \`*.example.com\`, without a port
      routes[2].redirect, line 9: must be a URL such as \`https://example.com\`, or a path such as \`/new\`
      services.a.sticky, line 12: must be true, false or \`strict\`
      services.a.balance, line 13: must be one of adaptive, least-requests, round-robin, random
      issuers.login, line 15: \`audience\` is missing
      issuers["a b"], line 16: must be a name of letters, digits, dots, dashes and underscores
      policies.customer, line 18: must be a mapping with fields such as \`auth\`, \`roles\`, \`scopes\`
      policies.staff.maxbody, line 19: there is no such field; did you mean \`maxBody\`?
      policies.staff.auth[0], line 19: there is no issuer \`logn\`; did you mean \`login\`?
      consumers.robot.key, line 20: must be \`env:NAME\` or \`sha256:HASH\`, never the key itself"
  `);
});

test('a schema error neither hides nor causes other errors', () => {
  const text = `routes:
  - { path: /a, to: a, use: custmer }
  - { path: /a, to: b, timeout: 15 }
  - { path: /c }
  - { path: /d, too: d }
  - { prefix: /a, to: d }
  - /e
  - { path: /f/*, to: f, use: [staff] }
  - { path: /g, to: g, use: team }
polices: { customer: {} }
policies: { staff: { auth: 7, roles: [a] }, team: { roles: [b], auth: logn } }
issuers: { login: { issuer: a, audience: b } }
`;
  expect(errorsOf(text)).toMatchInlineSnapshot(`
    "gateway.yaml:
      routes[1].timeout, line 3: must be a duration such as \`500ms\`, \`90s\`, \`1h30m\` or \`2w\`, up to 24d, not \`15\`
      routes[1], line 3: matches the same requests as routes[0]
      routes[2], line 4: needs \`to\` or \`redirect\`
      routes[3].too, line 5: there is no such field; did you mean \`to\`?
      routes[4].prefix, line 6: there is no such field; did you mean \`path\`?
      routes[5], line 7: must be a mapping with fields such as \`name\`, \`host\`, \`path\`
      polices, line 10: there is no such field; did you mean \`policies\`?
      policies.staff.auth, line 11: must be \`session\`, \`key\`, \`certificate\`, \`none\` or the name of an issuer, or a list of them
      policies.team.auth, line 11: there is no issuer \`logn\`; did you mean \`login\`?
      issuers.login.issuer, line 12: must be a URL, unless \`jwks\` gives the URL of the keys"
  `);
});

test('field names from other gateways get a suggestion of the equivalent field', () => {
  const text = `routes:
  - { location: /a/*, proxy_pass: a }
  - { path: /b/*, to: b, replacePath: x }
  - { path: /c/*, to: c, stripPrefix: true }
  - { path: /d/*, to: d, strip_prefix: true }
`;
  expect(errorsOf(text)).toMatchInlineSnapshot(`
    "gateway.yaml:
      routes[0].location, line 2: there is no such field; did you mean \`path\`?
      routes[0].proxy_pass, line 2: there is no such field; did you mean \`to\`?
      routes[1].replacePath, line 3: there is no such field; did you mean \`rewrite\`?
      routes[2].stripPrefix, line 4: there is no such field; did you mean \`strip\`?
      routes[3].strip_prefix, line 5: there is no such field; did you mean \`strip\`?"
  `);
});

test('a misspelled section causes no further errors for the names that it defines', () => {
  const text = 'routes: [{ path: /a, to: a, use: customer }]\npolicys: { customer: { auth: session } }';
  expect(errorsOf(text)).toMatchInlineSnapshot(
    `"gateway.yaml: policys, line 2: there is no such field; did you mean \`policies\`?"`,
  );
});

test('an unknown name is reported with the most similar known name', () => {
  const text = `routes:
  - { path: /a, to: ordres, use: [custmer] }
  - { path: /b, to: { search: 95, serach: 5 } }
  - { path: /c, to: something-new }
  - { path: /d, to: search2 }
  - { path: /e, to: { orders-v2: 1, api: 1 } }
policies:
  customer: { auth: loggin }
  mixed: { auth: [none, session] }
issuers: { login: { issuer: 'https://a.example', audience: a }, key: { issuer: a, audience: a } }
`;
  expect(errorsOf(text, { services: ['orders', 'search', 'search1', 'orders-v1', 'app'] }))
    .toMatchInlineSnapshot(`
      "gateway.yaml:
        routes[0].use[0], line 2: there is no policy \`custmer\`; did you mean \`customer\`?
        routes[0].to, line 2: there is no service \`ordres\`; did you mean \`orders\`? If it starts later, add it to \`services\`
        routes[1].to.serach, line 3: there is no service \`serach\`; did you mean \`search\`? If it starts later, add it to \`services\`
        policies.customer.auth, line 8: there is no issuer \`loggin\`; did you mean \`login\`?
        policies.mixed.auth, line 9: \`none\` cannot be combined with others: it admits every caller
        issuers.key, line 10: needs another name: \`auth: key\` is reserved
        issuers.key.issuer, line 10: must be a URL, unless \`jwks\` gives the URL of the keys"
    `);
});

test('thousands of routes to unknown services are validated quickly', () => {
  const known = Array.from({ length: 2_000 }, (_, position) => `alpha-${position.toString(36)}-service`);
  const added = Array.from({ length: 20 }, (_, position) => `something-quite-new-${position.toString(36)}`);
  const routes = Array.from({ length: 4_000 }, (_, position) => ({
    path: `/${position}`,
    to: added[position % 20],
  }));
  expect(findSettingsErrors({ routes }, { services: known })).toEqual([]);
});

test('conflicts within a route or between routes are reported', () => {
  const text = `routes:
  - { path: /a }
  - { path: /b, to: b, redirect: 'https://example.com', strip: true }
  - { path: /c/*, to: { c: 0 }, deprecated: 2027-02-01, sunset: 2027-01-01 }
  - { path: /d, to: d, method: [get, PUT], name: d }
  - { path: /d, to: d, method: GET, name: d }
  - { path: /d, to: d, use: [staff, open] }
  - { path: /e, to: e, version: 1 }
  - { path: /e, to: e, version: 2, use: limited }
policies:
  staff: { auth: session, roles: [staff] }
  open: { auth: none }
  limited: { rateLimit: 5/s per user }
`;
  expect(errorsOf(text)).toMatchInlineSnapshot(`
    "gateway.yaml:
      routes[0], line 2: needs \`to\` or \`redirect\`
      routes[1].redirect, line 3: cannot be combined with \`to\`
      routes[1].strip, line 3: needs a path that ends with \`/*\`: the prefix before it is stripped
      routes[2].to, line 4: needs a service with a share above 0
      routes[2].sunset, line 4: must not be before \`deprecated\`
      routes[4].name, line 6: routes[3] already has this name
      routes[4], line 6: matches the same requests as routes[3]
      routes[5].use, line 7: \`roles\` needs \`auth\`, because it depends on the caller's identity
      routes[7].use, line 9: \`rateLimit: 5/s per user\` needs \`auth\`, because it depends on the caller's identity"
  `);
});

test('invalid YAML is rejected with its line number', () => {
  expect(
    [
      '',
      '# nothing yet\n',
      '[1]',
      'routes:\n\t- path: /a',
      'shop: true\nshop: false',
      'routes:\n- host: *.example.com\n  to: a\n- host: "*.example.org"',
      'policies: { all: { cors: * } }',
      'routes:\n- path: "/a\n  to: a\n- path: /b',
      'routes:\n- path: /a\n  to:a',
      'routes:\n- path: /a, to: a',
      'routes:\n- path: /a\n to: a',
      'routes: []\n---\nroutes: []',
      'shop: true\n<<<<<<< HEAD\nroutes: []\n=======\n>>>>>>> other',
      '```yaml\nroutes: []\n```',
      '{ "shop": true } // without the shop',
      '// the shop\n{ "shop": true }',
      'routes:\n- path: /a\n  to: !a',
      'routes:\n- path: !\n  to: &a',
      'services: { a: { ca: "C:\\temp\\ca.pem" } }',
      'services: { a: { ca: "D:\\data\\ca.pem" } }',
      '{ "routes": [{ "to": "a\\u0000" }] }',
      '{ "shop": true "routes": [] }',
      '{ "routes": [{ "path": "/a" }',
      Buffer.from('shop: true\n# caf\xe9', 'latin1'),
      `a: &a [${'x, '.repeat(200)}]\nb: &b [${'*a, '.repeat(200)}]\nc: [${'*b, '.repeat(200)}]`,
      'x'.repeat(5_000_000),
    ].map((text) => errorsOf(text)),
  ).toMatchInlineSnapshot(`
    [
      "gateway.yaml: is empty; write \`routes: []\` if there are no routes",
      "gateway.yaml: is empty; write \`routes: []\` if there are no routes",
      "gateway.yaml: line 1: must be a mapping with fields such as \`routes\`, \`policies\`, \`services\`",
      "gateway.yaml: line 2: starts with a tab; YAML requires spaces",
      "gateway.yaml: line 2: \`shop\` is a duplicate key",
      "gateway.yaml: line 2: a string that starts with \`*\` needs quotes: "*.example.com"",
      "gateway.yaml: line 1: a single \`*\` needs quotes: \`"*"\`",
      "gateway.yaml: line 2: starts a quoted string that is never closed",
      "gateway.yaml: line 3: a field needs a colon and a space, as in \`to: orders\`",
      "gateway.yaml: line 2: has two fields on one line; give each its own line, or quote a value that contains a colon",
      "gateway.yaml: line 3: is not indented like the other fields or items of its group",
      "gateway.yaml: line 2: starts a second document; keep the configuration in one, without \`---\`",
      "gateway.yaml: line 2: is a merge conflict marker; keep one of the two versions",
      "gateway.yaml: line 1: is a Markdown code fence; remove it",
      "gateway.yaml: line 1: cannot be parsed; a comma, a quote or a bracket may be missing there or before",
      "gateway.yaml: line 1: starts with \`//\`; YAML comments start with \`#\`",
      "gateway.yaml: line 3: a string that starts with \`!\` needs quotes",
      "gateway.yaml:
      line 2: a string that starts with \`!\` needs quotes
      line 3: a string that starts with \`&\` needs quotes",
      "gateway.yaml: line 1: a \`\\\` in double quotes must be written twice, since \`\\t\` is a tab there, and \`\\n\` ends a line",
      "gateway.yaml: line 1: a \`\\\` in double quotes must be written twice, since \`\\t\` is a tab there, and \`\\n\` ends a line",
      "gateway.yaml: line 1: contains a NUL byte, which is not allowed",
      "gateway.yaml: line 1: cannot be parsed; a comma, a quote or a bracket may be missing there or before",
      "gateway.yaml: line 1: a \`[\` has no \`]\`",
      "gateway.yaml: line 2: is not UTF-8: save the file as UTF-8",
      "gateway.yaml: expands too many YAML aliases: at most 20000 may stand for 4000000 characters",
      "gateway.yaml: is larger than 4 MiB",
    ]
  `);
});

test('a path must be normalized, and may have a wildcard only at its end', () => {
  const paths = [
    '/',
    '/*',
    '/a',
    '/a/',
    '/a/*',
    '/a.b/..c',
    '/%2F',
    'a',
    '*',
    '/a*',
    '/*/a',
    '//',
    '/a/../b',
    '/a/..',
    '/a?b',
  ];
  expect(paths.filter(isPath)).toEqual(['/', '/*', '/a', '/a/', '/a/*', '/a.b/..c', '/%2F']);
});

test('an origin with a wildcard is still accepted, so that existing configurations stay valid', () => {
  expect(findSettingsErrors({ policies: { web: { cors: 'https://*.example.com' } } })).toEqual([]);
});

test('an unclosed brace and an unquoted string that starts with a brace get clear errors', () => {
  expect(errorsOf('routes:\n  - { path: /a, to: a\n  - { path: /b, to: b }')).toContain('a `{` has no `}`');
  expect(errorsOf('errorPages: { 404: {{status}} }')).toContain(
    'a string that starts with `{` or `[` needs quotes',
  );
});

test('invalid filters get errors that show the correct form', () => {
  const faults = errorsOf('errorPages: { 200: <p>, 404: Sorry }\nroutes: [{ to: a, maintenance: soon }]');
  expect(faults).toContain('errorPages.200, line 1: must be a status such as `404`, or `5xx`');
  expect(faults).toContain(
    'errorPages.404, line 1: must be HTML that starts with `<`, or the name of a file',
  );
  expect(faults).toContain('routes[0].maintenance, line 2: must be true or false');
  const redirects = 'routes: [{ to: a, status: 301 }, { path: /b, redirect: /c, status: 300 }]';
  expect(errorsOf(redirects)).toContain('routes[0].status, line 1: is valid only with `redirect`');
  expect(errorsOf(redirects)).toContain(
    'routes[1].status, line 1: must be one of 301, 302, 303, 307 and 308',
  );
  const others =
    'routes: [{ to: a, gzip: true, ipAllowList: 10.0.0.1, error_page: { 404: <p> }, permanent: true }]';
  for (const name of ['compress', 'allow', 'errorPages', 'status'])
    expect(errorsOf(others)).toContain(`did you mean \`${name}\`?`);
});

test.each([
  ['routes:\n  - path: /a/*\n    to: reports\n     timeout: 3s\n', 4],
  ['routes:\n  - path: /a/*\n     to: http://a:1\n    timeout: 3s\n', 3],
  ['routes:\n  - to: http://a:1\n\n      use:\n        - a\n', 4],
  ['routes:\n  - to: "reports"\n     timeout: 3s\n', 3],
  ['routes:\n  - to: reports # all\n     timeout: 3s\n', 3],
  ['routes:\n  - use: [a]\n     timeout: 3s\n', 3],
])('an extra indent in %j is reported on line %i', (text, line) => {
  expect(errorsOf(text)).toMatch(new RegExp(`^gateway.yaml: line ${line}: is (not )?indented[^\\n]*$`));
});

test('a Windows path that loses characters in a double-quoted command is rejected', () => {
  expect(errorsOf(String.raw`a: "node C:\new\app.js"`)).toContain('must be written twice');
});
