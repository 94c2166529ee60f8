import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { assert } from '../../../src/lib/base/assert.ts';
import { type Declared, resolvedExports } from '../../lint/public-types.ts';
import { declarationsIn } from './declarations.ts';
import { fenced, linkTo, paragraphs } from './markdown.ts';
import { readPage, ROOT } from './pages.ts';

type EntryPoints = Readonly<Record<string, { readonly types?: string }>>;

/**
 * Types that only connect the client's own parts. An `@internal` tag would remove them from the declaration files, and
 * so break the programs that import one.
 */
export const INTERNAL_TYPES: readonly string[] = [
  'AdminFrame',
  'AdminRequest',
  'ClusterChannel',
  'ClusterFrame',
  'EventBatch',
  'JobShape',
  'KeySelection',
  'LeaderTransferFrame',
  'LeaseHost',
  'LockAcquireRequest',
  'LockHost',
  'LockSource',
  'LockStateListener',
  'MemberChangeFrame',
  'MemberListFrame',
  'RegistrationHost',
  'Shape',
  'SkipEntryFrame',
  'StatusProbe',
  'Subscriber',
  'WatchHost',
  'WatchTarget',
];

const INTERNAL = String.raw`(?:${INTERNAL_TYPES.join('|')})\b`;
/** A member of a class that has or requires an internal type, with its comment. Only the client uses such a member. */
const INTERNAL_MEMBER = new RegExp(
  String.raw`^(?: {4}/\*\*(?:(?!\*/)[^])*\*/\n)? {4}\w.*(?<!\?): ${INTERNAL}.*;\n`,
  'gm',
);
const INTERNAL_INTERFACE = new RegExp(`(?<= implements .*), ${INTERNAL}`, 'g');
const DEPRECATED_ALIAS = /@deprecated .*\*\/\s*(\w+) as (\w+)/g;

/** Renders the public exports of the package from the built declaration files, each under its first entry point. */
export function apiReference(): string {
  const { exports }: { readonly exports: EntryPoints } = JSON.parse(readPage('package.json'));
  const seen = new Set<string>();
  const sections = Object.entries(exports).flatMap(([path, { types }]) => {
    if (types === undefined) return [];
    const successors = successorsIn(readPage(types));
    const all = [...resolvedExports(join(ROOT, types))].filter(
      ([name]) => !INTERNAL_TYPES.includes(successors.get(name) ?? name),
    );
    const repeated = all.filter(([, { file, name }]) => seen.has(`${file}#${name}`));
    const own = all.filter((each) => !repeated.includes(each));
    for (const [, { file, name }] of own) seen.add(`${file}#${name}`);
    return [
      `## ${join('kvorum', path)}`,
      repeated.length === 0 ? '' : `Also exports ${repeated.map(([name]) => linkTo(name)).join(', ')}.`,
      ...own.flatMap(([name, declared]) => [`### ${name}`, describe(declared, successors.get(name))]),
    ];
  });
  return paragraphs(sections);
}

/** Returns the current name for each deprecated alias of an entry point. */
function successorsIn(entry: string): ReadonlyMap<string, string> {
  return new Map(Array.from(entry.matchAll(DEPRECATED_ALIAS), ([, name = '', alias = '']) => [alias, name]));
}

function describe(declared: Declared, successor: string | undefined): string {
  if (successor === undefined) return fenced('typescript', signatureOf(declared));
  return `**Deprecated.** Use ${linkTo(successor)}.`;
}

function signatureOf({ file, name }: Declared): string {
  const overloads = declarationsIn(readFileSync(file, 'utf8')).filter((each) => each.name === name);
  assert(overloads.length > 0, `${file} declares ${name}`);
  return overloads
    .map(({ comment, text }) => comment + text.replace(/^(export )?(declare )?/, ''))
    .join('')
    .replaceAll(INTERNAL_MEMBER, '')
    .replaceAll(INTERNAL_INTERFACE, '')
    .replaceAll(/^ +#private;\n| +$/gm, '')
    .replaceAll(/^(?: {4})+/gm, (indent) => indent.slice(indent.length / 2));
}
