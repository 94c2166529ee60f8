import { resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { isRecord } from '../../src/lib/base/is-object.ts';
import { nearestWord } from '../../src/lib/base/nearest-word.ts';
import type { FieldPath, SettingsIssue } from '../../src/lib/config/settings-error.ts';
import { readYesNo } from '../../src/lib/text/read-yes-no.ts';
import { isS3Address } from '../../src/lib/text/s3-address.ts';
import type { ProgramKind } from '../supervisor/program-kinds.ts';
import type { Fields } from './site-file.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

/** A field of a section. It corresponds to a flag of the command that runs the process. */
export interface Field extends Pick<Setting, 'field' | 'usual' | 'isBoolean' | 'isPath'> {
  readonly isRequired: boolean;
  /** Environment variable that overrides the field. */
  readonly variable: string | undefined;
  /** Parses a value, given the result for the previous value of a list. Throws a TypeError that says why it is invalid. */
  readonly parse: (text: string, before: unknown) => unknown;
}

/** One kind of process, and the command that runs it. */
export interface Program {
  readonly kind: ProgramKind;
  /** Arguments after `kvorum`. */
  readonly words: readonly string[];
  /** The field that supplies the command's positional arguments rather than a flag. */
  readonly argument?: string;
  readonly fields: readonly Field[];
  /** Returns why the command would reject this combination of settings; undefined if it is valid. */
  readonly findConflict?: (settings: readonly Setting[]) => Promise<string | undefined>;
}

/** Where a value comes from. */
export type Origin =
  | { readonly kind: 'file'; readonly path: FieldPath }
  | { readonly kind: 'variable'; readonly name: string }
  /** The value is derived from other fields of the file. */
  | { readonly kind: 'derived'; readonly from: string }
  | { readonly kind: 'default' };

/** One flag of a process, with its value. */
export interface Setting {
  readonly field: string;
  /** Values of the flag; several if it is repeated, none if it is not set. */
  readonly texts: readonly string[];
  readonly origin: Origin;
  /** Default value of the flag, as the help page shows it. */
  readonly usual: string;
  /** Whether the flag takes no value on the command line. */
  readonly isBoolean: boolean;
  /** Whether the value is a file or directory path. */
  readonly isPath: boolean;
}

/** A derived value that a process uses unless its section overrides it. */
export interface Derived {
  readonly value: unknown;
  /** Top-level field from which the value is derived. */
  readonly from: string;
}

export interface FieldSources {
  readonly program: Program;
  /** The process's section of the file, and the section's path within the file. */
  readonly fields: Fields;
  readonly path: FieldPath;
  /** Base directory for relative file names. */
  readonly directory: string;
  readonly derived: Readonly<Record<string, Derived | undefined>>;
  readonly environment: Environment;
}

export interface ResolvedFields {
  readonly settings: readonly Setting[];
  readonly issues: readonly SettingsIssue[];
}

/** Fields of a section that are not flags. */
const OTHER_FIELDS: readonly string[] = ['on', 'environment'];
/** Fields in generated files that ask for what a process always does. They load, and have no effect. */
const IMPLIED_FIELDS: Partial<Record<ProgramKind, readonly string[]>> = {
  etcd: ['client-cert-auth'],
  shop: ['require-current-password'],
};
/** Fields that stored files may have under another name. */
const RENAMED_FIELDS: ReadonlyMap<string, string> = new Map([['dry-run', 'report-only']]);
/** Field of a service that names the user as which it authenticates. */
export const USER_FIELD = 'cluster-user';

/** Flags that take a list as one comma-separated value. Other list flags are repeated for each item. */
const COMMA_SEPARATED_FLAGS: readonly string[] = ['endpoints', 'hosts', 'members', 'join'];

/** Resolves all flags of a process. Environment variables override the file, and explicit fields override derived values. */
export function resolveFields(sources: FieldSources): ResolvedFields {
  const { program, fields, path } = sources;
  const known = [
    ...program.fields.map(({ field }) => field),
    ...OTHER_FIELDS,
    ...(program.kind === 'service' ? [USER_FIELD] : []),
    ...(program.argument === undefined ? [] : [program.argument]),
  ];
  const issues: SettingsIssue[] = [];
  for (const name of Object.keys(fields)) {
    if (IMPLIED_FIELDS[program.kind]?.includes(plainName(name)) === true) continue;
    const help = helpWithUnknownField(fieldNamed(name), known);
    if (help !== undefined)
      issues.push({ path: [...path, name], detail: `is not a field of this section; ${help}` });
  }
  const settings = program.fields.map((declared) => resolveSetting(declared, sources, issues));
  return { settings, issues };
}

/** Suggests what to write instead of a field's name; undefined if the name is known. */
export function helpWithUnknownField(name: string, validNames: readonly string[]): string | undefined {
  if (validNames.includes(plainName(name))) return undefined;
  const nearest = nearestWord(plainName(name), validNames);
  return nearest === undefined ? `valid fields are ${validNames.join(', ')}` : `did you mean \`${nearest}\`?`;
}

/** Normalizes a field name to the kebab-case of its flag. JSON authors may also use camelCase, as in `clusterId`. */
export function plainName(name: string): string {
  return name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`).replaceAll('_', '-');
}

function fieldNamed(name: string): string {
  const plain = plainName(name);
  return RENAMED_FIELDS.get(plain) ?? plain;
}

function resolveSetting(declared: Field, sources: FieldSources, issues: SettingsIssue[]): Setting {
  const { fields, path, directory, derived, environment } = sources;
  const { field, isPath, usual, isBoolean, variable } = declared;
  const common = { field, isPath, usual, isBoolean };
  const override = variable === undefined ? '' : (environment[variable] ?? '');
  if (variable !== undefined && override !== '')
    return { ...common, texts: [override], origin: { kind: 'variable', name: variable } };
  const written = Object.keys(fields).find((name) => fieldNamed(name) === field);
  const derivedValue = written === undefined ? derived[field] : undefined;
  if (written === undefined && derivedValue === undefined)
    return { ...common, texts: [], origin: { kind: 'default' } };
  // An error in a derived value belongs to the top-level field that it comes from.
  const fieldPath = derivedValue === undefined ? [...path, written ?? field] : [derivedValue.from];
  const origin: Origin =
    derivedValue === undefined
      ? { kind: 'file', path: fieldPath }
      : { kind: 'derived', from: derivedValue.from };
  try {
    const texts = textsOf(declared, written === undefined ? derivedValue?.value : fields[written]);
    if (texts.some(isS3Address)) return { ...common, isPath: false, texts, origin };
    const problem =
      isPath && (derivedValue === undefined || derivedValue.from === field)
        ? texts.map(findPathError).find((each) => each !== undefined)
        : undefined;
    if (problem !== undefined) issues.push({ path: fieldPath, detail: problem });
    return { ...common, texts: isPath ? texts.map((text) => resolve(directory, text)) : texts, origin };
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    issues.push({ path: fieldPath, detail: error.message });
    return { ...common, texts: [], origin };
  }
}

/** Returns an error message if a path contains a control character, or a `~` or `$VAR` that would not be expanded. */
export function findPathError(name: unknown): string | undefined {
  if (typeof name !== 'string') return undefined;
  if (/\p{Cc}/u.test(name))
    return 'has a tab or a newline, which is what `\\t` and `\\n` mean in double quotes: write `\\\\`';
  const [sign] = /^~(?=\/|$)|\$\{?\w+\}?/.exec(name) ?? [];
  return sign === undefined ? undefined : `has \`${sign}\`, which is not expanded here: write the full path`;
}

/** Converts settings to flags. Settings from environment variables are omitted, because the process reads those itself. */
export function flagsOf(settings: readonly Setting[]): readonly string[] {
  return settings.flatMap(({ field, texts, origin, isBoolean }) => {
    if (origin.kind === 'variable' || origin.kind === 'default') return [];
    if (isBoolean) return readYesNo(texts[0] ?? '') === true ? [`--${field}`] : [];
    return texts.map((text) => `--${field}=${text}`);
  });
}

/** Converts a value from the configuration file into a flag's arguments. Throws a TypeError that says why it is invalid. */
function textsOf({ field, parse }: Field, value: unknown): readonly string[] {
  const items = itemsOf(value);
  if (items.length === 0) throw new TypeError('has no value; write one, or omit the field');
  const texts = COMMA_SEPARATED_FLAGS.includes(field) ? [items.join(',')] : items;
  let parsed: unknown;
  for (const [at, text] of texts.entries()) {
    const alone = parse(text, undefined);
    parsed = at === 0 ? alone : parse(text, parsed);
    // A repeatable flag accumulates its values. If the second value just replaced the first, the flag is not repeatable.
    if (at === 1 && isDeepStrictEqual(parsed, alone)) throw new TypeError('takes one value, not a list');
  }
  return texts;
}

function itemsOf(value: unknown): readonly string[] {
  if (value === null || value === undefined) return [];
  if (isRecord(value)) return Object.entries(value).map(([key, each]) => `${key}=${plainText(each)}`);
  return Array.isArray(value) ? value.map(plainText) : [plainText(value)];
}

function plainText(value: unknown): string {
  if (typeof value !== 'string') throw new TypeError('must be a string, a number, or a list of these');
  return value;
}
