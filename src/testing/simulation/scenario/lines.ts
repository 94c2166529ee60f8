import type { Entry, Position } from '../../../core/raft/entry.ts';
import type { RaftInspection } from '../../../core/raft/inspection.ts';
import type { Message } from '../../../core/raft/message.ts';

const formatPosition = ({ index, term }: Position): string => `${index}/${term}`;
const formatEntries = (entries: readonly Entry[]): string => entries.map(formatPosition).join(',') || '-';

const KINDS: Readonly<Record<Message['kind'], true>> = {
  'pre-vote-request': true,
  'pre-vote-response': true,
  'vote-request': true,
  'vote-response': true,
  'timeout-now': true,
  'applied-request': true,
  'applied-report': true,
  'append-request': true,
  'append-accepted': true,
  'append-rejected': true,
  'heartbeat-request': true,
  'heartbeat-response': true,
  'read-index-request': true,
  'read-index-response': true,
  'state-hash': true,
  machines: true,
  memory: true,
  overrun: true,
  'space-request': true,
  'wall-clock': true,
  'repair-request': true,
  'repair-response': true,
  'snapshot-request': true,
  'snapshot-response': true,
};

/** Words that appear without `=value` in the output of `messageLine`: the message kinds and flags. */
export const MESSAGE_TOKENS: ReadonlySet<string> = new Set([
  ...Object.keys(KINDS),
  'granted',
  'refused',
  'transfer',
  'lease',
  'needs-snapshot',
  'asks',
]);

/** Describes a node in one line. Positions are written as index/term. */
export function stateLine(node: RaftInspection): string {
  const last = node.entries.at(-1) ?? node.base;
  return `n${node.id} ${node.role.padEnd(8)} term=${node.term} last=${formatPosition(last)} commit=${node.commitIndex}`;
}

/**
 * Describes a log by listing the term of each entry. Entries in brackets are not on disk yet, and `|` follows the
 * last committed entry.
 */
export function logLine(node: RaftInspection): string {
  const base = node.base.index === 0 ? '' : ` (base ${formatPosition(node.base)})`;
  const bar = (index: number): string => (index === node.commitIndex ? ' |' : '');
  const entries = node.entries.map(({ index, term }) => {
    const text = index > node.stableIndex ? `[${term}]` : `${term}`;
    return ` ${text}${bar(index)}`;
  });
  return `n${node.id}:${base}${bar(node.base.index)}${entries.join('')}`;
}

/** Describes the membership according to this node's log. An asterisk marks an uncommitted configuration. */
export function membersLine(node: RaftInspection): string {
  const { voters, outgoing, learners, learnersNext } = node.configuration;
  const groups = { voters, outgoing, learners, 'learners-next': learnersNext };
  const named = Object.entries(groups).filter(([, ids]) => ids.length > 0);
  const text = named.map(([name, ids]) => ` ${name}=${ids.join()}`).join('');
  return `n${node.id}${text === '' ? ' none' : text}${node.configurationIndex > node.commitIndex ? ' *' : ''}`;
}

/** Describes a message in one line. */
export function messageLine(message: Message): string {
  return `${message.from}>${message.to} ${message.kind} term=${message.term}${detailsOf(message)}`;
}

function detailsOf(message: Message): string {
  switch (message.kind) {
    case 'pre-vote-request':
      return ` last=${formatPosition(message.last)}`;
    case 'vote-request':
      return ` last=${formatPosition(message.last)}${message.transfer ? ' transfer' : ''}`;
    case 'timeout-now':
      return '';
    case 'pre-vote-response':
    case 'vote-response':
      return message.granted ? ' granted' : ' refused';
    case 'append-request': {
      const { previous, entries, commitIndex } = message;
      return ` previous=${formatPosition(previous)} entries=${formatEntries(entries)} commit=${commitIndex}`;
    }
    case 'append-accepted':
      return ` match=${message.matchIndex}`;
    case 'append-rejected': {
      const { previousIndex, hint, needsSnapshot } = message;
      return ` previous=${previousIndex} hint=${formatPosition(hint)}${needsSnapshot ? ' needs-snapshot' : ''}`;
    }
    case 'heartbeat-request':
      return ` commit=${message.commitIndex}${message.readRound > 0 ? ` round=${message.readRound}` : ''}`;
    case 'heartbeat-response':
      return message.readRound > 0 ? ` round=${message.readRound}` : '';
    case 'read-index-request':
      return ` id=${message.id}${message.lease ? ' lease' : ''}`;
    case 'read-index-response':
      return ` id=${message.id} ${message.index === undefined ? 'refused' : `index=${message.index}`}`;
    case 'state-hash':
    case 'applied-request':
    case 'applied-report':
      return ` index=${message.index}`;
    case 'machines':
      return ` names=${message.names.join(',')}${message.asks ? ' asks' : ''}`;
    case 'memory':
      return ` bytes=${message.bytes}${message.asks ? ' asks' : ''}`;
    case 'overrun':
      return ` index=${message.index} ${message.answer}`;
    case 'space-request':
      return ` history=${message.historyBytesMax}`;
    case 'wall-clock':
      return ` wall=${message.wallMs}`;
    case 'repair-request':
      return ` first=${message.first} last=${message.last}`;
    case 'repair-response':
      return ` entries=${formatEntries(message.entries)}`;
    case 'snapshot-request':
      return ` snapshot=${formatPosition(message.snapshot)}`;
    case 'snapshot-response':
      return ` snapshot=${formatPosition(message.snapshot)} next-chunk=${message.nextChunk}`;
  }
}
