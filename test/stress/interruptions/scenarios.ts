/** The commands that `npm run stress -- interruptions` interrupts. */

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { copyFileSync, cpSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { connectLocal } from '../../../cluster/connect-local.ts';
import { programPath } from '../../../cluster/spawn-process.ts';
import { TIMEOUT_MS, until } from '../../support/until.ts';
import type { Workspace } from './workspace.ts';

export interface Scenario {
  readonly command: string;
  readonly prepare?: (space: Workspace) => Promise<unknown> | void;
  /** Describes the result without repairing it. `output` is that of all runs of the command. */
  readonly state: (space: Workspace, output: string) => unknown;
  /** Output after which a user does not repeat the command, whatever its status. */
  readonly report?: RegExp;
  /** For a command that never exits: whether it has done its work. */
  readonly isServing?: (space: Workspace) => Promise<boolean>;
  /** The side effect after which the work is done, so that a repeated command may fail. */
  readonly completedBy?: RegExp;
}

export const START = 'cluster start --port PORT --no-consul --detach';
const SINGLE = `${START} --nodes 1`;
const KEEP_NO_PERIODS = '--keep-hourly 0 --keep-daily 0 --keep-weekly 0 --keep-monthly 0';

export const SCENARIOS: Readonly<Record<string, Scenario>> = {
  start: local('cluster start --port PORT --detach'),
  'start-again': local(START, START, 'cluster kill 3', 'cluster stop'),
  'start-shop': {
    command: `${SINGLE} --shop --etcd`,
    async state(space, output) {
      const passwords = new Set(output.match(/(?<=with the password )\w+/g));
      await using client = connectLocal(space.cluster, TIMEOUT_MS);
      const admins = await Promise.all(
        Array.from(passwords, (each) => client.shop.users.login('admin', each)),
      );
      return [await localState(space), admins.map((admin) => admin?.role)];
    },
  },
  grow: local(`${START} --nodes 3`, SINGLE),
  restart: local('cluster restart 2', START),
  add: {
    ...local('cluster add', SINGLE),
    report: /added node/,
    // Two completed commands add two nodes.
    async state(space, output) {
      const added = new Set(output.match(/added node \d+/g)).size;
      const { roles, listed, processes, leftovers } = await localState(space);
      const counts = [roles.length, listed, processes.length].map((count) => count - added);
      return { counts, roles: [...new Set(roles)], leftovers };
    },
  },
  replace: { ...local('cluster replace 2 --yes', START), report: /replaced node/ },
  delete: local('cluster delete 3 --yes', START),
  heal: local('cluster heal', START, 'cluster partition 1/2,3'),
  auth: {
    command: 'auth enable --admin ann --password-file password',
    completedBy: /^send .*mode/,
    async prepare(space) {
      writeFileSync(space.pathOf('password'), 'correct horse');
      await space.run(SINGLE);
    },
    async state(space) {
      await space.run('login ann --password-file password', 'user list');
      return space.run('auth status -q');
    },
  },
  init: {
    command: 'init --hosts this --names= --backups=',
    completedBy: /^remove .*journal/,
    state: (space) => [
      filesOf(space, 'kvorum-site'),
      isPair(space, 'kvorum-site/ca'),
      space.read('kvorum-site/clusters.json').includes(JSON.stringify(space.read('kvorum-site/ca.pem'))),
    ],
  },
  'cert-ca': {
    command: 'cert ca',
    completedBy: /^remove .*journal/,
    state: (space) => [filesOf(space, '.'), isPair(space, 'ca')],
  },
  install: {
    command: 'cluster/build/setup.mjs --only bundle',
    prepare(space) {
      for (const name of [
        'cli',
        'cluster',
        'src',
        'LICENSE',
        'README.md',
        'package.json',
        'package-lock.json',
        'tsconfig.json',
      ])
        cpSync(join(programPath(), '../../..', name), space.pathOf(name), { recursive: true });
    },
    state: (space) => [
      space.processes,
      ...['node_modules', 'dist'].map((name) => readdirSync(space.pathOf(name), { recursive: true }).length),
    ],
  },
  save: {
    command: 'backup save a.backup',
    prepare: (space) => space.run(SINGLE, 'backup save a.backup'),
    state: (space) => space.run('backup verify a.backup').then(() => readdirSync(space.pathOf())),
  },
  prune: {
    command: `backup prune --to out --keep-last 1 ${KEEP_NO_PERIODS} --yes`,
    async prepare(space) {
      mkdirSync(space.pathOf('out'));
      await space.run(SINGLE);
      while (backupsOf(space).length < 3)
        await space.run('add counter', 'backup run --once --to out --keep-last 3');
    },
    state: (space) =>
      space.run(`backup verify out/${backupsOf(space)[0]}`).then(() => backupsOf(space).length),
  },
  join: {
    command: 'node --join 127.0.0.1:PORT --address 127.0.0.1:PORT+9 --dir joined',
    prepare: (space) => space.run(START),
    isServing: async (space) => (await space.roles())[3] === 'voter',
    state: (space) => space.roles(),
  },
  rotation: {
    command: 'cert node 1 --cluster-id c --host 127.0.0.1 --out next',
    completedBy: /^remove .*journal/,
    async prepare(space) {
      await space.run('cert ca', 'cert node 1 --cluster-id c --host 127.0.0.1 --out live');
      const node = space.start(
        'node --id 1 --cluster-id c --members 1=127.0.0.1:PORT --dir n1 --tls-ca ca.pem --tls-cert live.pem --tls-key live-key.pem',
      );
      await until('the node', () => node.text.includes('node started'));
    },
    async state(space) {
      for (const end of ['.pem', '-key.pem'])
        copyFileSync(space.pathOf(`next${end}`), space.pathOf(`live${end}`));
      const { serialNumber } = new X509Certificate(space.read('next.pem'));
      return until('the new certificate', async () => {
        const socket = connectTls({ host: '127.0.0.1', port: space.port, ca: space.read('ca.pem') });
        await once(socket, 'secureConnect');
        const served = socket.getPeerX509Certificate()?.serialNumber;
        socket.destroy();
        return served === serialNumber;
      });
    },
  },
};

function local(command: string, ...before: readonly string[]): Scenario {
  return { command, prepare: (space) => space.run(...before), state: localState };
}

async function localState(space: Workspace) {
  const { cluster } = space;
  await using client = connectLocal(cluster, TIMEOUT_MS);
  const files = readdirSync(space.pathOf('.kvorum'), { recursive: true, encoding: 'utf8' });
  return {
    roles: await space.roles(),
    listed: cluster.ids.length,
    processes: space.processes.map(({ command }) => command).toSorted(),
    hello: (await client.kv.get('hello'))?.text(),
    partition: cluster.network.partitioned,
    leftovers: files.filter((name) => /\.kvorum-.*\.draft|growth|healing|password/.test(name)),
  };
}

function filesOf(space: Workspace, directory: string): readonly string[] {
  return readdirSync(space.pathOf(directory)).map((name) =>
    space.read(join(directory, name)) === '' ? `empty ${name}` : name,
  );
}

function isPair(space: Workspace, name: string): boolean {
  return new X509Certificate(space.read(`${name}.pem`)).checkPrivateKey(
    createPrivateKey(space.read(`${name}-key.pem`)),
  );
}

function backupsOf(space: Workspace): readonly string[] {
  return readdirSync(space.pathOf('out')).filter((name) => name.endsWith('.backup'));
}
