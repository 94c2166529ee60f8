import { SERVICE_DOWN } from '../../../client/alerts/dismissal-names.ts';
import { DEFAULT_ENDPOINTS } from '../../../client/default-endpoints.ts';
import { shellQuote } from '../../../lib/text/shell-quote.ts';
import { fieldJson } from '../document-field.ts';
import { HEX } from '../key-name.ts';
import type { DashboardAction, DocumentAction, RunAction } from './action.ts';

/** Control characters that a terminal interprets, and invisible characters that can disguise a text. */
const HIDDEN = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/**
 * Returns the POSIX shell command that is equivalent to an action. Names and values are escaped, so that neither the
 * terminal nor the shell interprets them. Returns undefined if no command has the same effect.
 *
 * @param endpoints - addresses of the nodes
 */
export function commandOf(action: DashboardAction, endpoints: readonly string[]): string | undefined {
  const nodes = endpoints.join(',');
  const flags = nodes === DEFAULT_ENDPOINTS || nodes === '' ? [] : ['--endpoints', shellWord(nodes)];
  switch (action.kind) {
    case 'drain': {
      const args = [
        ...flags,
        ...(action.undo ? ['--undo'] : []),
        '--',
        shellWord(action.service),
        shellWord(action.id),
      ];
      return ['npx kvorum service drain', ...args].join(' ');
    }
    case 'put':
      return putCommand(action, flags);
    case 'delete':
    case 'restore':
      return keyCommand(action, flags);
    case 'rollback':
      return [
        'npx kvorum gateway rollback',
        String(action.revision),
        ...flags,
        ...given('--reason', action.reason),
      ].join(' ');
    case 'silence': {
      const args = [...flags, '--for', `${action.hours}h`, ...given('--reason', action.reason), '--'];
      return ['npx kvorum alert silence', ...args, shellWord(action.name), shellWord(action.subject)].join(
        ' ',
      );
    }
    case 'dismiss': {
      const args = [
        ...flags,
        ...given('--reason', action.reason),
        '--',
        SERVICE_DOWN,
        shellWord(action.service),
      ];
      return ['npx kvorum alert dismiss', ...args].join(' ');
    }
    case 'queue':
      return [`npx kvorum queue ${action.verb}`, ...flags, '--', shellWord(action.queue)].join(' ');
    case 'edit-document':
    case 'delete-document':
      return documentCommand(action, flags);
    case 'retry-run':
    case 'retry-from':
    case 'promote-run':
    case 'signal-run':
    case 'cancel-run':
      return runCommand(action, flags);
  }
}

function runCommand(action: RunAction, flags: readonly string[]): string {
  const force = 'force' in action && action.force ? ['--force'] : [];
  const command = (verb: string, ...own: readonly string[]): string =>
    ['npx kvorum queue', verb, ...flags, ...own, ...force, '--', shellWord(action.queue), action.id].join(
      ' ',
    );
  switch (action.kind) {
    case 'retry-run':
      return command('return');
    case 'retry-from':
      return command('return', ...given('--from-step', action.step));
    case 'promote-run':
      return command('promote');
    case 'signal-run':
      return `${command('signal', ...given('--data', action.data))} ${shellWord(action.name)}`;
    case 'cancel-run':
      return command('cancel', ...given('--reason', action.reason));
  }
}

function documentCommand(action: DocumentAction, flags: readonly string[]): string | undefined {
  const args = [...flags, '--', shellWord(action.collection), shellWord(JSON.stringify(action.key))];
  if (action.kind === 'delete-document') return ['npx kvorum collection delete', ...args].join(' ');
  // A patch cannot remove a field, and it merges an object instead of replacing it.
  if (action.unset.length > 0 || action.set.some(({ type, text }) => type === 'json' && /^\s*\{/.test(text)))
    return undefined;
  const patch = action.set.map((field) => `${JSON.stringify(field.name)}:${fieldJson(field)}`);
  const force = action.force === true ? ['--force'] : [];
  return ['npx kvorum collection update', ...force, ...args, shellWord(`{${patch.join(',')}}`)].join(' ');
}

function keyCommand(
  action: Extract<DashboardAction, { kind: 'delete' | 'restore' }>,
  flags: readonly string[],
): string | undefined {
  if (action.key.startsWith(HEX)) return undefined;
  const args = [...flags, '--if-rev', action.ifRevision, '--', shellWord(action.key)];
  return (
    action.kind === 'delete'
      ? ['npx kvorum delete', ...args]
      : ['npx kvorum history rollback', ...args, action.revision]
  ).join(' ');
}

function putCommand(
  { key, value, ifRevision, keepTtl }: Extract<DashboardAction, { kind: 'put' }>,
  flags: readonly string[],
): string {
  const args = [...flags, '--if-rev', String(ifRevision), ...(keepTtl ? ['--keep-ttl'] : [])];
  // A key that starts with `-` must follow `--`. The value then no longer comes directly after `--` and could be
  // read as a file name, so pipe it through stdin.
  if (key.startsWith('-'))
    return `printf %s ${shellWord(value)} | ${['npx kvorum put', ...args, '--', shellWord(key), '-'].join(' ')}`;
  return ['npx kvorum put', shellWord(key), ...args, '--', shellWord(value)].join(' ');
}

function given(flag: string, text: string): readonly string[] {
  return text === '' ? [] : [flag, shellWord(text)];
}

/** Quotes a shell argument. Control and invisible characters are escaped with the ANSI-C quoting of bash, zsh and ksh. */
export function shellWord(word: string): string {
  if (word.search(HIDDEN) === -1) return shellQuote(word);
  const escaped = word
    .replaceAll(/[\\']/g, String.raw`\$&`)
    .replaceAll('\n', String.raw`\n`)
    .replaceAll(HIDDEN, (character) => `\\U${(character.codePointAt(0) ?? 0).toString(16).padStart(8, '0')}`);
  return `$'${escaped}'`;
}
