import { encodeConfiguration } from '../../../core/raft/configuration-codec.ts';
import type { Entry, Position } from '../../../core/raft/entry.ts';
import type { Message } from '../../../core/raft/message.ts';
import { present } from '../../../lib/base/assert.ts';
import { votersOnly } from './cluster.ts';

/** Builds a message from its text as printed by `messageLine`: `FROM>TO KIND term=T`, then the fields of that kind. */
export function forgeMessage([link = '', kind = '', ...details]: readonly string[]): Message {
  const [from, to] = link.split('>');
  const fields = new Map(details.map((detail) => detail.split('=') as [string, string | undefined]));
  const number = (name: string): number => Number(fields.get(name) ?? 0);
  const position = (name: string): Position => parsePosition(fields.get(name) ?? '0/0');
  const envelope = { from: Number(from), to: Number(to), term: number('term') };
  switch (kind) {
    case 'pre-vote-request':
      return { kind, ...envelope, last: position('last') };
    case 'vote-request':
      return { kind, ...envelope, last: position('last'), transfer: fields.has('transfer') };
    case 'timeout-now':
      return { kind, ...envelope };
    case 'pre-vote-response':
    case 'vote-response':
      return { kind, ...envelope, granted: fields.has('granted') };
    case 'append-request': {
      const entries = entriesOf(fields.get('entries') ?? '-');
      return { kind, ...envelope, previous: position('previous'), entries, commitIndex: number('commit') };
    }
    case 'append-accepted':
      return { kind, ...envelope, matchIndex: number('match') };
    case 'append-rejected': {
      const needsSnapshot = fields.has('needs-snapshot');
      return { kind, ...envelope, previousIndex: number('previous'), hint: position('hint'), needsSnapshot };
    }
    case 'heartbeat-request':
      return { kind, ...envelope, commitIndex: number('commit'), readRound: number('round'), sentMs: 0 };
    case 'heartbeat-response':
      return { kind, ...envelope, readRound: number('round'), sentMs: 0, clockMs: 0, promiseMs: 0 };
    case 'snapshot-request': {
      const whole = { chunk: 0, last: true, data: encodeConfiguration(votersOnly([1, 2, 3])) };
      return { kind, ...envelope, snapshot: position('snapshot'), ...whole };
    }
    default:
      throw new Error(`a ${kind} cannot be forged`);
  }
}

/** Parses a position written as index/term. */
export function parsePosition(text: string): Position {
  const [index, term] = text.split('/');
  return { index: Number(present(index, 'a place has an index')), term: Number(term) };
}

function entriesOf(text: string): readonly Entry[] {
  if (text === '-') return [];
  return text.split(',').map((each): Entry => {
    const { index, term } = parsePosition(each);
    return { index, term, kind: 'command', data: new Uint8Array(1) };
  });
}
