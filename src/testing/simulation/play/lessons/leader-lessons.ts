import { BEGINNING, FIVE, type Lesson, THREE } from './lesson.ts';

/** Lessons about leaders and majorities. */
export const LEADER_LESSONS: readonly Lesson[] = [
  {
    name: 'election',
    title: 'How a leader is elected',
    setup: THREE,
    steps: [
      {
        text: 'All nodes start as followers. Each waits for a leader, for a random time.',
        actions: [],
        seconds: 1,
      },
      {
        text: 'Node 1 times out first, and requests votes. It becomes the leader as soon as it has two of three.',
        actions: [],
        seconds: 2,
      },
      {
        text: 'Node 1 is the leader and sends heartbeats. While they arrive, no other node requests votes.',
        actions: [],
        seconds: 3,
      },
      {
        text: 'The process of node 1 is killed. The others cannot reconnect to it, and elect a leader for a higher term.',
        actions: ['kill 1'],
        seconds: 5,
      },
      {
        text: 'Node 1 starts again. It hears from the leader of term {term}, and follows it.',
        actions: ['start 1'],
        seconds: 2,
      },
    ],
  },
  {
    name: 'majority',
    title: 'Why two of three are enough',
    setup: THREE,
    steps: [
      BEGINNING,
      {
        text: 'Node 3 is down. Nodes 1 and 2 store a write. They are a majority (a quorum), so the client gets its response.',
        actions: ['kill 3', 'put 1 colour red'],
        seconds: 2,
      },
      {
        text: 'Now node 2 is down, too. Only node 1 stores the next write, so the client has to wait.',
        actions: ['kill 2', 'put 1 colour blue'],
        seconds: 2,
      },
      {
        text: 'Node 3 comes back. It lacks the first write, so node 1 does not vote for it. Node 3 votes for node 1, and gets both writes.',
        actions: ['start 3'],
        seconds: 6,
      },
    ],
  },
  {
    name: 'split',
    title: 'A network partition',
    setup: FIVE,
    steps: [
      BEGINNING,
      {
        text: 'A client at node 1 writes a key. All five nodes store it.',
        actions: ['put 1 colour red'],
        seconds: 2,
      },
      {
        text: 'Nodes 1 and 2 lose their links to the others. Three of five are a majority, and elect a new leader.',
        actions: ['cut 1 3', 'cut 1 4', 'cut 1 5', 'cut 2 3', 'cut 2 4', 'cut 2 5'],
        seconds: 5,
      },
      {
        text: 'Clients write on both sides. The larger side stores blue. The smaller side has no leader, and refuses green.',
        actions: ['put 1 colour green', 'put 3 colour blue'],
        seconds: 3,
      },
      {
        text: 'The links are restored. Nodes 1 and 2 follow the new leader, and get the entries that they lack.',
        actions: ['heal'],
        seconds: 4,
      },
      {
        text: 'The client at node 1 reads the key. It gets blue, like all others.',
        actions: ['get 1 colour'],
        seconds: 2,
      },
    ],
  },
  {
    name: 'stale-leader',
    title: 'An isolated leader',
    setup: THREE,
    steps: [
      BEGINNING,
      {
        text: 'A client writes red, and all nodes store it.',
        actions: ['put 1 colour red'],
        seconds: 2,
      },
      {
        text: 'Node 1 is isolated, and does not know it yet. It appends green to its log, but cannot replicate it.',
        actions: ['cut 1', 'put 1 colour green'],
        seconds: 1,
      },
      {
        text: 'The others elect a leader. Node 1 cannot reach a majority, and steps down. Its client does not know whether green is stored.',
        actions: [],
        seconds: 5,
      },
      {
        text: 'The new leader stores blue. At the index of green, its log has an entry of term {term}.',
        actions: ['put leader colour blue'],
        seconds: 1,
      },
      {
        text: 'The links are restored. Green was never committed, so the entries of the leader replace it on node 1.',
        actions: ['heal'],
        seconds: 3,
      },
    ],
  },
  {
    name: 'one-way',
    title: 'Links that work in one direction',
    setup: THREE,
    steps: [
      BEGINNING,
      {
        text: 'Node 1 can send, but receives nothing. The others still get its heartbeats, so they elect no other leader.',
        actions: ['cut 2>1', 'cut 3>1'],
        seconds: 1,
      },
      {
        text: 'Node 1 gets no responses from a majority, and steps down. Its heartbeats stop, and the others elect a leader.',
        actions: [],
        seconds: 5,
      },
      {
        text: 'The links are restored, and node 1 becomes a follower.',
        actions: ['heal'],
        seconds: 3,
      },
    ],
  },
];
