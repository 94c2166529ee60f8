import { createHash } from 'node:crypto';
import type { TProperties, TSchema } from 'typebox';
import { DOCS_SCRIPT, DOCS_STYLE } from './docs-assets.ts';
import { escapeHtml } from './escape-html.ts';
import type { ApiInfo } from './openapi.ts';
import { type ProblemCode, PROBLEMS } from './problem-codes.ts';
import type { RouteDescription } from './route.ts';

/** Content Security Policy of the page: it loads no resources, and sends requests only to its own origin. */
export const DOCS_POLICY: string = [
  "default-src 'none'",
  "connect-src 'self'",
  `style-src '${hashOf(DOCS_STYLE)}'`,
  `script-src '${hashOf(DOCS_SCRIPT)}'`,
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ');

/**
 * Renders the interactive API documentation page for `routes`. The page lists every error code, also those of the
 * gateway, since a request may fail before it reaches a route.
 */
export function docsPage(
  { title, version, description }: ApiInfo,
  routes: readonly RouteDescription[],
): string {
  const names = [...new Set(routes.map(groupOf))];
  const sections = names.map((name) => {
    const group = routes.filter((route) => groupOf(route) === name);
    return `<h2>${escapeHtml(name)}</h2>\n${group.map(routeHtml).join('\n')}`;
  });
  const codes = (Object.keys(PROBLEMS) as ProblemCode[]).toSorted(
    (one, other) => PROBLEMS[one].status - PROBLEMS[other].status,
  );
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>${escapeHtml(title)}</title>
<style>${DOCS_STYLE}</style>
<h1>${escapeHtml(title)} <small>${escapeHtml(version)}</small></h1>
<p>${escapeHtml(description)} Machine-readable: <a href="openapi.json">openapi.json</a>.</p>
<label>Token or service key <input id="token" type="password" autocomplete="off"></label>
${sections.join('\n')}
<h2>Problems</h2>
<table><tr><th>Status<th>Code<th>What to do</tr>
${codes.map(problemHtml).join('\n')}
</table>
<script>${DOCS_SCRIPT}</script>
</html>
`;
}

/** Returns the name of the resource that a route belongs to. */
function groupOf({ group, path }: RouteDescription): string {
  return group ?? path.split('/')[2] ?? '';
}

function routeHtml(route: RouteDescription): string {
  const { method, path, summary, gate, parameters, query, headers, body } = route;
  const fields = [
    ...inputs('path', parameters),
    ...inputs('query', query),
    ...inputs('header', headers),
    ...(body === undefined ? [] : [bodyHtml(body)]),
  ];
  return `<details><summary><span class="method">${method}</span> <code>${escapeHtml(path)}</code>
<small>${escapeHtml(summary)}</small></summary>
<p>For ${escapeHtml(gate.who ?? 'everyone')}.</p>
<form data-method="${method}" data-path="${escapeHtml(path)}">
${fields.join('\n')}
<button>Send</button> <button type="reset">Clear</button>
<pre><output></output></pre>
</form>
</details>`;
}

function inputs(place: 'path' | 'query' | 'header', schemas: TProperties = {}): readonly string[] {
  return Object.entries(schemas).map(([name, schema]) => {
    const { description } = schema as { readonly description?: string };
    const hint = description === undefined ? '' : `<small>${escapeHtml(description)}</small>`;
    const needed = place === 'path' ? ' required' : '';
    return `<label>${escapeHtml(name)}${hint}<input name="${escapeHtml(name)}" data-in="${place}"${needed}></label>`;
  });
}

function bodyHtml(body: TSchema): string {
  const example = JSON.stringify(exampleOf(body), undefined, 2);
  const rows = example.split('\n').length;
  return `<label>Body<textarea rows="${rows}" spellcheck="false">${escapeHtml(example)}</textarea></label>`;
}

/** Returns a sample value for a schema: its first example, or a value with only the required fields. */
function exampleOf(schema: TSchema): unknown {
  const {
    examples,
    type,
    properties = {},
    required = [],
    minimum = 1,
    enum: choices,
  } = schema as {
    readonly examples?: readonly unknown[];
    readonly type?: string;
    readonly properties?: Readonly<Record<string, TSchema>>;
    readonly required?: readonly string[];
    readonly minimum?: number;
    readonly enum?: readonly unknown[];
  };
  const [example] = examples ?? choices ?? [];
  if (example !== undefined) return example;
  if (type === 'object')
    return Object.fromEntries(
      Object.entries(properties)
        .filter(([name]) => required.includes(name))
        .map(([name, each]) => [name, exampleOf(each)]),
    );
  if (type === 'array') return [];
  if (type === 'integer' || type === 'number') return Math.max(1, minimum);
  return type === 'boolean' ? true : '';
}

function problemHtml(code: ProblemCode): string {
  const { status, title, advice } = PROBLEMS[code];
  return `<tr id="${code}"><td>${status}<td><code>${code}</code><td>${escapeHtml(title)}. ${withCode(advice)}</tr>`;
}

/** Escapes a string, and renders the parts between backticks as code. */
function withCode(text: string): string {
  return escapeHtml(text).replaceAll(/`([^`]+)`/g, '<code>$1</code>');
}

function hashOf(text: string): string {
  return `sha256-${createHash('sha256').update(text).digest('base64')}`;
}
