interface CommandKind {
  /** Usage text for the command's arguments. */
  readonly words: string;
  readonly does: string;
}

/** The commands of the scenario language. N is a node id; A and B are two node ids. */
export const COMMANDS: Readonly<Record<string, CommandKind>> = {
  nodes: {
    words: 'N [LIMIT=VALUE …]',
    does:
      'begins with a new cluster and these limits of `RaftConfig`. Nodes wait as long as possible before they campaign, ' +
      'or for a random time with `seed=S`. `spare=N` adds nodes that belong to no cluster yet',
  },
  disk: {
    words: 'N term=T log=T,T,… [vote=N] [base=I/T] [applied=I]',
    does: 'sets what a node finds when it starts',
  },
  'by-hand': { words: '', does: 'lets only commands make anything happen from now on' },
  automatic: { words: '', does: 'lets the cluster settle after each command' },
  settle: { words: '', does: 'continues until nothing is left to do' },
  campaign: { words: 'N', does: 'lets a node ask for votes' },
  propose: { words: 'N DATA [xCOUNT]', does: 'gives a leader something to replicate' },
  read: { words: 'N ID [lease]', does: 'asks a node for an up-to-date read' },
  tick: { words: 'N|all [COUNT]', does: 'lets time pass for a node' },
  pass: { words: 'N|all MS', does: 'advances a clock without ticks, as if the process was stopped' },
  compact: { words: 'N INDEX', does: 'removes the beginning of a log' },
  'snapshot-failed': { words: 'LEADER FOLLOWER', does: 'reports that a snapshot did not reach the follower' },
  forget: { words: 'N', does: 'lets a follower forget its leader' },
  transfer: { words: 'N [TO]', does: 'lets the leader ask another node to lead' },
  change: {
    words: 'N auto|joint|explicit add-voter:N add-learner:N promote:N demote:N remove:N …',
    does: 'changes the members',
  },
  'leave-joint': { words: 'N', does: 'ends the joint phase of a change' },
  crash: { words: 'N [keep=COUNT]', does: 'ends a node. Only the oldest unfinished writes survive' },
  restart: { words: 'N [without-state]', does: 'starts a node from its disk' },
  isolate: { words: 'N', does: 'cuts all links of a node' },
  cut: { words: 'A B, or A>B', does: 'cuts a link, or one direction of it. Messages on it are lost' },
  heal: { words: '', does: 'joins all links' },
  turn: { words: 'N|all', does: 'ends a turn: messages and a write leave the node' },
  write: { words: 'N|all [COUNT]', does: 'completes writes to the disk' },
  deliver: { words: '[once] [A>B|>B|A>] [KIND] [FIELD=VALUE …]', does: 'lets the matching messages arrive' },
  drop: { words: 'as for deliver', does: 'loses the matching messages' },
  repeat: { words: 'as for deliver', does: 'lets the matching messages arrive, and come again later' },
  forge: { words: 'A>B KIND [FIELD=VALUE …]', does: 'delivers a message that no node has sent' },
  trace: { words: '', does: 'prints messages as they arrive' },
  'no-trace': { words: '', does: 'prints them no longer' },
  waits: {
    words: 'N COUNT [leader=N]',
    does: 'prints after how many ticks a node campaigns, in COUNT tries',
  },
  first: {
    words: 'COUNT [leader=N]',
    does: 'prints how often one node alone campaigns first, in COUNT tries',
  },
  state: { words: '', does: 'prints the state of all nodes' },
  role: { words: 'N', does: 'prints the state of one node' },
  log: { words: '', does: 'prints the terms of all logs, with a bar after the last committed entry' },
  votes: { words: '', does: 'prints for whom the nodes have voted' },
  members: { words: '', does: 'prints the members, by the log of each node' },
  messages: { words: '', does: 'prints the messages on their way' },
  reads: { words: '', does: 'prints the responses to reads since the last time' },
};
