import { BEGINNING, type Lesson, THREE } from './lesson.ts';

/** Lessons about disks and membership. */
export const DISK_LESSONS: readonly Lesson[] = [
  {
    name: 'power-cut',
    title: 'When the power fails everywhere',
    setup: THREE,
    steps: [
      BEGINNING,
      {
        text: 'A client writes red. It gets its response when two disks have stored the write.',
        actions: ['put 1 colour red'],
        seconds: 1,
      },
      {
        text: 'The power of all nodes fails. They start again from their disks, and elect a leader.',
        actions: ['power'],
        seconds: 8,
      },
      {
        text: 'A client reads the key. Red is still there.',
        actions: ['get 1 colour'],
        seconds: 2,
      },
    ],
  },
  {
    name: 'disks',
    title: 'Slow, full and lying disks',
    setup: THREE,
    steps: [
      BEGINNING,
      {
        text: 'The disk of node 2 is slow. Nodes 1 and 3 are a majority, so the client does not wait for it.',
        actions: ['disk 2 slow', 'put 1 colour red'],
        seconds: 3,
      },
      {
        text: 'The disk of node 2 is full. It stores nothing, and the others continue.',
        actions: ['disk 2 full', 'put 1 colour blue'],
        seconds: 3,
      },
      {
        text:
          'Now the disk reports writes before they are stored. Node 2 acknowledges green too early. A power cut ' +
          'could lose it, so an invariant is violated.',
        actions: ['disk 2 lies', 'put 1 colour green'],
        seconds: 2,
      },
    ],
  },
  {
    name: 'lost-disk',
    title: 'A disk that is lost permanently',
    setup: THREE,
    steps: [
      BEGINNING,
      { text: 'A client writes red.', actions: ['put 1 colour red'], seconds: 2 },
      {
        text: 'Node 1 loses its disk permanently. The others have all data, too, and elect a leader.',
        actions: ['wipe 1'],
        seconds: 5,
      },
      {
        text:
          'A new node catches up as a learner, and then becomes a voter. It has a new id, because node 1 cannot know ' +
          'how it voted.',
        actions: ['add'],
        seconds: 3,
      },
      {
        text: 'Node 1 is removed from the members. Two of three are a majority again, instead of three of four.',
        actions: ['remove 1'],
        seconds: 3,
      },
      {
        text: 'A client reads from the new node. Nothing is missing.',
        actions: ['get 4 colour'],
        seconds: 2,
      },
    ],
  },
  {
    name: 'grow',
    title: 'From three nodes to five',
    setup: THREE,
    steps: [
      BEGINNING,
      { text: 'A client writes red.', actions: ['put 1 colour red'], seconds: 2 },
      {
        text: 'Node 4 joins. It catches up as a learner, and then becomes a voter.',
        actions: ['add'],
        seconds: 3,
      },
      {
        text: 'Node 5 joins in the same way.',
        actions: ['add'],
        seconds: 4,
      },
      {
        text: 'Two nodes fail at once. Three of five are left, so the cluster still stores writes. With three nodes, it could not.',
        actions: ['kill 2', 'kill 3', 'put 1 colour blue'],
        seconds: 3,
      },
    ],
  },
];
