import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  type CodeBlock,
  codeBlocks,
  FRAMEWORKS,
  INTEGRATIONS,
  PAGES,
  SERVICES_AND_ORDERS,
  TUTORIAL,
} from './pages.ts';
import { writeBlock } from './project.ts';

/** A sample program from the manual. */
export interface Sample extends CodeBlock {
  readonly name: string;
  /** Whether the program exits on its own, or else watches changes, serves requests or processes jobs until Ctrl-C. */
  readonly kind: 'stops' | 'watches' | 'serves' | 'works';
  readonly needsStore: boolean;
  /** Output lines that the program's comments say it prints. */
  readonly output: readonly string[];
}

/**
 * All samples in the manual, in page order, except those that need PostgreSQL or the client's package, the
 * tutorial's application, the services that ship orders and the integrations, which have their own tests.
 */
export const SAMPLES: readonly Sample[] = PAGES.flatMap(codeBlocks)
  .filter(({ language }) => language === 'ts' || language === 'js')
  .filter(
    ({ page, text }) =>
      ![TUTORIAL, FRAMEWORKS, SERVICES_AND_ORDERS, ...INTEGRATIONS].includes(page) &&
      !/from '(pg|kvorum-client)'/.test(text),
  )
  .filter(({ file }) => file !== 'shipping.mjs')
  .map((block) => {
    const { page, line, text, file } = block;
    const serves = /createServer\(|: RequestListener/.test(text);
    const works = /^client.*\.work\(/m.test(text);
    const onlyExports = /^export function \w+\(client\b/m.test(text) && !text.includes('connect(');
    return {
      ...block,
      name: `${page}:${line}${file === undefined ? '' : ` (${file})`}`,
      kind: serves ? 'serves' : works ? 'works' : /^for await .*\.watch\(/m.test(text) ? 'watches' : 'stops',
      // A client that makes no call does not connect.
      needsStore:
        serves ||
        works ||
        (!onlyExports && /\bclient[.;]|(?<!store\.)\bconnect\(/.test(text) && /\bawait\b/.test(text)),
      output: Array.from(text.matchAll(/^console\.log\(.*\); \/\/ (.+)$/gm), ([, shown = '']) => shown),
    };
  });

/**
 * Writes a sample into a project, and returns the path of the file to run. JavaScript files share a directory,
 * since they import each other. TypeScript goes into its page's directory.
 *
 * @param nodes - ports of nodes 1 to 3, which replace the ports in the manual
 */
export function writeSample(directory: string, sample: Sample, nodes: readonly number[]): string {
  const text = complete(sample.text).replaceAll(
    /127\.0\.0\.1:740([123])/g,
    (_, id: string) => `127.0.0.1:${nodes[Number(id) - 1]}`,
  );
  if (sample.language === 'ts') return writeBlock(directory, { ...sample, text });
  mkdirSync(directory, { recursive: true });
  const path = join(directory, sample.file ?? `line-${sample.line}.js`);
  writeFileSync(path, text);
  return path;
}

/** Adds what readers already have from earlier samples: a client, or a server for a handler. Line numbers are preserved. */
function complete(text: string): string {
  const [, handler] = /^export const (\w+): RequestListener/m.exec(text) ?? [];
  if (handler !== undefined)
    return `import { createServer } from 'node:http'; import { join } from 'kvorum/service'; ${text}
await join(createServer(${handler}).listen(0), { service: '${handler.toLowerCase()}' });\n`;
  if (!/\bclient[.;]/.test(text) || /(const|using) client\b/.test(text)) return text;
  return `import { connect as open } from 'kvorum'; await using client = open(); ${text}`;
}

/** Makes a runnable sample listen on this port, which must still be free when the sample starts. */
export function setPort(path: string, port: number): void {
  const text = readFileSync(path, 'utf8');
  writeFileSync(
    path,
    text.replaceAll('127.0.0.1:7501', `127.0.0.1:${port}`).replaceAll('listen(0)', `listen(${port})`),
  );
}
