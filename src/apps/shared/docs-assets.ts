/** CSS and JavaScript of the API documentation page. Both are inline strings, so that the page needs no other file. */

/** Its colours are those of `page/page.css`, which a test checks. */
export const DOCS_STYLE = `
:root {
  color-scheme: light dark; font: 14px/1.45 system-ui, sans-serif; --gutter: max(1rem, 50vw - 46rem);
  --back: #fff; --page: #f3f5f8; --bar: #14284b; --text: #1b1f24; --dim: #57606a; --line: #d0d7de;
  --raised: #eef4fb; --sick: #b91c1c; --warning: #8a5300; --fine: #15703a; --link: #0b5cad;
}
@media (prefers-color-scheme: dark) {
  :root {
    --back: #1a1f27; --page: #101319; --text: #e6e9ed; --dim: #a3acb8; --line: #363c45;
    --raised: #232e3e; --sick: #ff9089; --warning: #f2bd5c; --fine: #6fd695; --link: #7cb8ff;
  }
}
body { margin: 0; background: var(--page); color: var(--text); overflow-wrap: anywhere }
header { display: flex; gap: 1rem; align-items: baseline; padding: .8rem var(--gutter); background: var(--bar); color: #fff }
main { padding: .5rem var(--gutter) 2rem }
h1 { margin: 0; font-size: 1.3rem }
h2 { margin: 1.8rem 0 .5rem; font-size: 1.15rem }
h3, h4 { margin: 1rem 0 .3rem; font-size: 1rem }
h2::first-letter, h3::first-letter { text-transform: uppercase }
a, .method.GET { color: var(--link) }
small, thead { color: var(--dim); font-size: .875rem; font-weight: 400 }
code, pre, textarea, .method { font: .93rem/1.45 ui-monospace, monospace }
details, .problems { margin: .4rem 0; border: 1px solid var(--line); border-radius: 8px; background: var(--back) }
summary { padding: .55rem .8rem; cursor: pointer }
summary small { margin-left: .8rem }
.method { display: inline-block; min-width: 3.8rem; color: var(--warning); font-weight: 700 }
.method.POST { color: var(--fine) }
.method.DELETE, .error b { color: var(--sick) }
.route { display: grid; grid-template-columns: 3fr 2fr; gap: 0 2rem; padding: 0 .8rem .8rem; border-top: 1px solid var(--line) }
.error { margin: .3rem 0 }
label { display: block; max-width: 40rem; margin: .5rem 0 }
input, button { font: inherit }
input, textarea, button {
  box-sizing: border-box; min-height: 2.2rem; padding: .2rem .7rem;
  border: 1px solid var(--dim); border-radius: 6px; background: var(--back); color: inherit;
}
input, textarea { width: 100% }
button:not([type]) { border-color: var(--link); background: var(--link); color: var(--back) }
pre { max-height: 30rem; overflow: auto; white-space: pre-wrap }
table { width: 100%; margin-bottom: .8rem; border-spacing: 0; table-layout: fixed }
td, th { padding: .3rem .6rem; border-bottom: 1px solid var(--line); text-align: left; vertical-align: top }
td small { display: inline-block }
tbody th { background: var(--raised) }
th:nth-child(2) { width: 22% }
.problems th:first-child { width: 4rem }
tr:target { outline: 3px solid var(--link) }
@media (max-width: 50rem) {
  .route, summary small, table, tbody { display: block }
  thead, td:empty { display: none }
  tr { display: flex; flex-wrap: wrap; padding: .3rem 0; border-bottom: 1px solid var(--line) }
  td { padding: 0 .6rem; border: 0 }
  td:last-child, th { width: 100% }
}
`;

/** Browser script that sends the request described by a form, and shows the response as text, never as HTML. */
export const DOCS_SCRIPT = `
const SHOWN_MAX = 200000;
const token = document.querySelector('#token');

async function send(form, output, signal) {
  let path = form.dataset.path;
  const query = new URLSearchParams();
  const headers = {};
  for (const field of form.querySelectorAll('[data-in]')) {
    if (field.value === '') continue;
    if (field.dataset.in === 'path') path = path.replace('{' + field.name + '}', encodeURIComponent(field.value));
    if (field.dataset.in === 'query') query.set(field.name, field.value);
    if (field.dataset.in === 'header') headers[field.name] = field.value;
  }
  if (token.value !== '') headers.authorization = 'Bearer ' + token.value.trim();
  const body = form.querySelector('textarea')?.value;
  if (body !== undefined) headers['content-type'] = 'application/json';
  const url = new URL(path.slice(1) + (query.size > 0 ? '?' + query : ''), document.baseURI);
  const response = await fetch(url, { method: form.dataset.method, headers, body, signal });
  output.textContent = response.status + ' ' + response.statusText + '\\n';
  for (const name of ['location', 'etag', 'retry-after'])
    if (response.headers.has(name)) output.textContent += name + ': ' + response.headers.get(name) + '\\n';
  output.textContent += '\\n';
  if (response.body === null) return;
  const isJson = /json/.test(response.headers.get('content-type'));
  if (isJson) output.textContent += JSON.stringify(await response.json(), undefined, 2);
  else for await (const text of chunks(response.body)) {
    output.textContent = (output.textContent + text).slice(-SHOWN_MAX);
  }
}

async function* chunks(body) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    yield value;
  }
}

for (const form of document.querySelectorAll('form')) {
  const output = form.querySelector('output');
  let last = new AbortController();
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    last.abort();
    last = new AbortController();
    const { signal } = last;
    send(form, output, signal).catch((error) => {
      if (!signal.aborted) output.textContent = String(error);
    });
  });
  form.addEventListener('reset', () => {
    last.abort();
    output.textContent = '';
  });
}

function openTarget() {
  document.getElementById(decodeURIComponent(location.hash.slice(1)))?.setAttribute('open', '');
}
addEventListener('hashchange', openTarget);
openTarget();
`;
