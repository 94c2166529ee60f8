/** One planted violation for each rule that the design relies on, at a path where the rule must hold. */
export interface Violation {
  readonly path: string;
  readonly source: string;
  /** Name of the rule in the linter's output. */
  readonly rule: string;
}

const FORBIDDEN_GLOBALS: Readonly<Record<string, string>> = {
  Date: 'export const now = (): number => Date.now();',
  Promise: 'export const done = Promise.resolve(1);',
  setTimeout: 'export const later = (): unknown => setTimeout(() => undefined, 1);',
  setInterval: 'export const often = (): unknown => setInterval(() => undefined, 1);',
  setImmediate: 'export const soon = (): unknown => setImmediate(() => undefined);',
  queueMicrotask: 'export const next = (): void => queueMicrotask(() => undefined);',
  process: 'export const home = (): unknown => process.env;',
  performance: 'export const now = (): number => performance.now();',
  console: 'export const say = (): void => console.log(1);',
  crypto: 'export const id = (): string => crypto.randomUUID();',
  fetch: 'export const get = (): unknown => fetch("http://localhost");',
  globalThis: 'export const all: unknown = globalThis;',
};

const lines = (count: number): string => 'value += 1;\n'.repeat(count);

const usesSince = (root: string): string =>
  `import { SINCE } from '${root}/core/machine/framework/since.ts';\nexport const gates: unknown = SINCE;`;

export const INSIDE: readonly string[] = [
  'lib/base',
  'core/records',
  'core/raft',
  'core/machine',
  'core/replica',
  'http/balancing',
];

const inTheRings: readonly Violation[] = INSIDE.flatMap((ring) => [
  ...Object.entries(FORBIDDEN_GLOBALS).map(([name, source]) => ({
    path: `src/${ring}/uses-${name}.ts`,
    source,
    rule: 'no-restricted-globals',
  })),
  {
    path: `src/${ring}/random.ts`,
    source: 'export const roll = (): number => Math.random();',
    rule: 'no-restricted-properties',
  },
  {
    path: `src/${ring}/async.ts`,
    source: 'export async function later(): Promise<void> { await undefined; }',
    rule: 'no-async-await',
  },
]);

const anywhere: readonly Violation[] = [
  {
    path: 'cli/commands/monitoring/status.ts',
    source: "export const done = process.stdout.write('a');",
    rule: 'no-restricted-properties',
  },
  ...['src/lib/files', 'src/client', 'cli', 'cluster'].map((directory) => ({
    path: `${directory}/platform.ts`,
    source: 'export const system: unknown = process.platform;',
    rule: 'no-restricted-properties',
  })),
  { path: 'src/node/default.ts', source: 'export default 1;', rule: 'no-default-export' },
  {
    path: 'src/node/floating.ts',
    source:
      'async function work(): Promise<void> { await undefined; }\nexport function start(): void { work(); }',
    rule: 'no-floating-promises',
  },
  {
    path: 'src/node/misused.ts',
    source: `interface Source { on(name: string, listener: (data: string) => void): void }
export function listen(source: Source): void { source.on('data', async () => { await undefined; }); }`,
    rule: 'no-misused-promises',
  },
  {
    path: 'src/core/raft/exhaustive.ts',
    source: `type Kind = 'a' | 'b';
export function name(kind: Kind): string { switch (kind) { case 'a': return 'A'; } return ''; }`,
    rule: 'switch-exhaustiveness-check',
  },
  { path: 'src/wire/any.ts', source: 'export const value: any = 1;', rule: 'no-explicit-any' },
  {
    path: 'src/wire/non-null.ts',
    source: 'export const first = (list: readonly number[]): number => list[0]!;',
    rule: 'no-non-null-assertion',
  },
  {
    path: 'src/wire/type-import.ts',
    source: "import { Shape } from './shape.ts';\nexport const shape: Shape = { side: 1 };",
    rule: 'consistent-type-imports',
  },
  {
    path: 'src/core/raft/cycle-one.ts',
    source: "import { two } from './cycle-two.ts';\nexport const one = (): number => two();",
    rule: 'no-cycle',
  },
  {
    path: 'src/wire/type-cycle.ts',
    source: "import type { Two } from './type-cycle-two.ts';\nexport type One = Two | 1;",
    rule: 'no-cycle',
  },
  {
    path: 'src/core/raft/long-function.ts',
    source: `export function long(): number {\nlet value = 0;\n${lines(70)}return value;\n}`,
    rule: 'max-lines-per-function',
  },
  ...['lib/codec', 'wire', 'node/storage', 'node/transport', 'node', 'client'].map((directory) => ({
    path: `src/${directory}/prints.ts`,
    source: 'console.log(1);\nexport {};',
    rule: 'no-console',
  })),
];

const outsideStateMachines: readonly Violation[] = [
  'src/client/calls',
  'src/core/replica',
  'src/node/clients',
  'src/apps/shop',
  'cli/commands/keys',
].map((directory) => ({
  path: `${directory}/since-user.ts`,
  source: usesSince('../../../src'),
  rule: 'no-restricted-imports',
}));

export const VIOLATIONS: readonly Violation[] = [...inTheRings, ...anywhere, ...outsideStateMachines];

/** Files that break no rule: examples of what the layers may do. */
export const ALLOWED: readonly Pick<Violation, 'path' | 'source'>[] = [
  { path: 'src/lib/platform/system.ts', source: 'export const system: unknown = process.platform;' },
  { path: 'src/wire/shape.ts', source: 'export interface Shape { readonly side: number }' },
  { path: 'src/core/machine/since-user.ts', source: usesSince('../..') },
  ...INSIDE.map((ring) => ({ path: `src/${ring}/thing.ts`, source: 'export const thing = 1;' })),
];
