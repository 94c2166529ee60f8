import { BEGINNING, type Lesson, THREE } from './lesson.ts';

/** Lessons about the responses that clients get. */
export const CLIENT_LESSONS: readonly Lesson[] = [
  {
    name: 'fresh-read',
    title: 'Why a read is up to date',
    setup: THREE,
    steps: [
      BEGINNING,
      {
        text: 'A client writes red, and all nodes store it.',
        actions: ['put 1 colour red'],
        seconds: 2,
      },
      {
        text: 'Node 1 is isolated. The others elect a new leader.',
        actions: ['cut 1'],
        seconds: 5,
      },
      {
        text:
          'The new leader stores blue. A client reads from node 1, which knows only red. Node 1 does not respond, ' +
          'because it cannot reach a majority.',
        actions: ['put leader colour blue', 'get 1 colour'],
        seconds: 2,
      },
      {
        text: 'The links are restored. Node 1 learns of blue, and responds.',
        actions: ['heal'],
        seconds: 3,
      },
    ],
  },
  {
    name: 'retry',
    title: 'Why a retry is applied only once',
    setup: THREE,
    steps: [
      BEGINNING,
      {
        text: 'A client writes red. Another client watches the key.',
        actions: ['put 2 colour red', 'watch 3 colour'],
        seconds: 2,
      },
      {
        text:
          'The first client writes blue. All nodes have it in their logs, but node 1 has no acknowledgements from ' +
          'the others yet.',
        actions: ['put 2 colour blue'],
        seconds: 0.15,
      },
      {
        text: 'Node 1 fails before it responds to the client. The client waits for three seconds.',
        actions: ['kill 1'],
        seconds: 2.5,
      },
      {
        text:
          'The client sends blue again, with the same sequence number. The log contains it twice, but the watch ' +
          'shows one change.',
        actions: [],
        seconds: 4,
      },
    ],
  },
  {
    name: 'paused-lock',
    title: 'A lock whose holder is paused',
    setup: THREE,
    steps: [
      BEGINNING,
      {
        text: 'The client at node 2 acquires a lock for 30 seconds. Then it is paused, and does not renew the lock.',
        actions: ['lock 2 door'],
        seconds: 20,
      },
      {
        text: 'The client at node 3 waits for the lock. It acquires the lock when the 30 seconds are over.',
        actions: ['lock 3 door'],
        seconds: 13,
      },
      {
        text:
          'The first client wakes up, and writes as if it still had the lock. The cluster rejects its fencing token, ' +
          'and stores the write of the new holder.',
        actions: ['guard 2 door room mine', 'guard 3 door room yours'],
        seconds: 2,
      },
    ],
  },
];
