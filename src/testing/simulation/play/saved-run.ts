import { StoreError } from '../../../lib/base/errors.ts';
import { type MutantName, MUTANT_NAMES } from './mutants.ts';
import { RUN_HEAD } from './run-text.ts';

export interface PlaySetup {
  readonly seed: number;
  readonly nodes: number;
  readonly bug?: MutantName;
}

/** An action performed at a given time of the run. */
export interface PlayAction {
  readonly atUs: number;
  readonly text: string;
}

export const NODES_MAX = 9;
const TEXT_LENGTH_MAX = 1_000_000;
/** Maximum duration of a run, in virtual time. */
export const RUN_MS_MAX = 86_400_000;

/** A run parsed from its text. */
export interface SavedRun {
  readonly setup: PlaySetup;
  readonly actions: readonly PlayAction[];
  readonly endUs: number;
  /** Hash of everything that happened in the run. A replay with another release or state machine gets a different hash. */
  readonly trace: string | undefined;
}

/** @throws StoreError BAD_REQUEST that names the invalid line */
export function readRun(text: string): SavedRun {
  if (text.length > TEXT_LENGTH_MAX) refuse(1, `a run has at most ${TEXT_LENGTH_MAX} characters`);
  const lines = text.split(/\r?\n/).map((line) => line.replace(/^\s*#.*/, '').trim());
  const first = lines.findIndex((line) => line !== '');
  if (lines[first] !== RUN_HEAD)
    refuse(
      Math.max(first, 0) + 1,
      `a run must start with "${RUN_HEAD}"; another release may have written this text`,
    );
  const settings = new Map<string, string>();
  const actions: PlayAction[] = [];
  let end: { readonly endUs: number; readonly trace: string | undefined } | undefined;
  for (const [at, line] of lines.entries()) {
    if (at <= first || line === '') continue;
    if (end !== undefined) refuse(at + 1, 'nothing may follow the end');
    const action = /^(?<seconds>\d+(?:\.\d+)?) (?<text>\S.*)$/.exec(line)?.groups;
    if (action === undefined) {
      const [name = '', value = ''] = line.split(/\s+/);
      if (!['seed', 'nodes', 'bug'].includes(name)) refuse(at + 1, `${JSON.stringify(name)} is unknown`);
      settings.set(name, value);
      continue;
    }
    const atUs = Math.round(Number(action['seconds']) * 1e6);
    if (atUs > RUN_MS_MAX * 1_000) refuse(at + 1, `a run lasts at most ${RUN_MS_MAX / 3.6e6} hours`);
    if (atUs < (actions.at(-1)?.atUs ?? 0))
      refuse(at + 1, 'its time is earlier than that of the previous line');
    const args = (action['text'] ?? '').split(/\s+/);
    if (args[0] === 'end') end = { endUs: atUs, trace: traceOf(args[1], at + 1) };
    else actions.push({ atUs, text: args.join(' ') });
  }
  if (end === undefined) refuse(lines.length, 'the end is missing, so the text was truncated');
  return { setup: setupOf(settings), actions, ...end };
}

function traceOf(word: string | undefined, line: number): string | undefined {
  if (word !== undefined && !/^[0-9a-f]{8}$/.test(word))
    refuse(line, 'the trace at the end must have 8 digits, so the text was truncated');
  return word;
}

function setupOf(settings: ReadonlyMap<string, string>): PlaySetup {
  const number = (name: string, max: number): number => {
    const value = Number(settings.get(name) ?? Number.NaN);
    if (Number.isSafeInteger(value) && value >= 0 && value <= max) return value;
    throw new StoreError('BAD_REQUEST', `the run needs "${name}" with an integer up to ${max}`);
  };
  const bug = MUTANT_NAMES.find((name) => name === settings.get('bug'));
  if (settings.has('bug') && bug === undefined)
    throw new StoreError(
      'BAD_REQUEST',
      `there is no bug ${settings.get('bug')}: use ${MUTANT_NAMES.join(', ')}`,
    );
  const nodes = Math.max(1, number('nodes', NODES_MAX));
  return { seed: number('seed', Number.MAX_SAFE_INTEGER), nodes, ...(bug !== undefined && { bug }) };
}

function refuse(line: number, message: string): never {
  throw new StoreError('BAD_REQUEST', `line ${line} of the run: ${message}`, {
    advice: 'Save the run again on the page of `npx kvorum play`.',
  });
}
