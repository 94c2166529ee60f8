/** Types the quick start and then the gateway tutorial in one new project. Their fixed ports need a network namespace. */

import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { type CodeBlock, codeBlocks } from '../manual/pages.ts';
import { createInstalledProject, runIn } from './installed.ts';

/** All processes end with the shell. */
const NAMESPACES = ['--map-root-user', '--net', '--pid', '--fork', '--kill-child', '--mount-proc'];

const PRELUDE = `
exec 2>&1
ip link set lo up
PATH=$PWD/node_modules/.bin:$PATH
await() { until "$@" >/dev/null 2>&1; do sleep 0.2; done; }
interrupt() { kill $terminals; wait $terminals || true; terminals=; }`;

/** The commands that keep a terminal, each with the condition for which its user waits. */
const FOREGROUND: Readonly<Record<string, string>> = {
  'kvorum dev': 'kvorum status',
  "kvorum watch --prefix ''": 'true',
  'kvorum gateway': 'curl http://127.0.0.1:8080/',
  'node search.mjs': 'sh -c "kvorum service list search | grep passing"',
};

function toScript({ language, text }: CodeBlock): string {
  if (language === 'sh' || language === 'console')
    return text
      .split('\n')
      .filter((line) => language === 'sh' || line.startsWith('$ '))
      .map((line) => toCommand(line.replaceAll(/^\$ |npx | +#.*/g, '')))
      .join('\n');
  const name = language === 'yaml' ? 'gateway.yaml' : /^\/\/ (\S+)/.exec(text)?.[1];
  return `cat >${name} <<'END'\n${text}END\n${name === 'hello.mjs' ? 'node hello.mjs' : ''}`;
}

function toCommand(line: string): string {
  if (line in FOREGROUND) return `${line} & terminals="$terminals $!"; await ${FOREGROUND[line]}`;
  // `get` ends its output with a line break only in a terminal.
  if (line.startsWith('kvorum get')) return `${line}; echo`;
  if (line.includes('gateway apply')) return `${line}; await curl --fail http://127.0.0.1:8080/search/`;
  return /cluster (start|stop)/.test(line) ? `test -z "$terminals" || interrupt; ${line}` : line;
}

test('the quick start and the gateway tutorial work one after the other, without a warning', async () => {
  const project = join(temporaryDirectory(), 'project');
  await createInstalledProject(project, []);
  const blocks = ['quick-start', 'service-behind-the-gateway'].flatMap((name) =>
    codeBlocks(`src/docs/start/${name}.md`),
  );
  const script = [PRELUDE, ...blocks.map(toScript)].join('\n');
  const env = { ...process.env, KVORUM_ENDPOINTS: '', KVORUM_TIMEOUT: '60s' };
  const output = await runIn(project, 'unshare', [...NAMESPACES, 'timeout', '200', 'sh', '-ec', script], {
    env,
  });
  expect(output).not.toMatch(/warning/i);
  expect(output).toMatch(/^online$[^]*added node 3 at 127.0.0.1:7403[^]*shoes served by process/m);
});
