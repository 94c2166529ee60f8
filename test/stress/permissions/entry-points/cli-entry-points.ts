import type { Command } from 'commander';
import { createProgram } from '../../../../cli/program.ts';

const LOCAL = 'it reads and writes files of this machine alone';
const PROCESSES = 'it works on processes that this user has started';
const SERVER = 'its own requests to the store are judged';

/** The commands that require no permission, each with the reason. Every other command must be denied without one. */
export const OPEN_COMMANDS: Readonly<Record<string, string>> = {
  shell: 'it runs other commands',
  exec: 'it runs other commands',
  completion: LOCAL,
  complete: 'without rights it completes no names of keys',
  login: 'it is the way to credentials',
  logout: LOCAL,
  whoami: 'it only tells callers who they are',
  'auth status': 'each user may know whether rights count',
  'auth observe': 'it only says that rights count already',
  dashboard: 'each viewer logs in, and the nodes judge what the viewer asks',
  'consul start': SERVER,
  'etcd start': SERVER,
  logs: LOCAL,
  'secret keygen': LOCAL,
  'secret list': 'each user may know the protected prefixes and their public keys',
  'secret encrypt': 'it needs only the public keys',
  'alert run': SERVER,
  'alert rules': LOCAL,
  'alert dashboard': LOCAL,
  'shop serve': SERVER,
  api: SERVER,
  'gateway start': SERVER,
  'gateway top': 'it asks gateways, not the store',
  'member invite': 'it needs a cluster with TLS, and its request to the store is judged',
  'cert ca': LOCAL,
  'cert node': LOCAL,
  'cert client': LOCAL,
  'cert server': LOCAL,
  'cert show': LOCAL,
  node: SERVER,
  init: LOCAL,
  up: SERVER,
  'config check': LOCAL,
  'config files': LOCAL,
  'config print': LOCAL,
  'config explain': LOCAL,
  'backup verify': LOCAL,
  'backup restore': LOCAL,
  recover: LOCAL,
  dev: PROCESSES,
  'cluster start': PROCESSES,
  'cluster status': PROCESSES,
  'cluster stop': PROCESSES,
  'cluster add': PROCESSES,
  'cluster replace': PROCESSES,
  'cluster delete': PROCESSES,
  'cluster kill': PROCESSES,
  'cluster restart': PROCESSES,
  'cluster pause': PROCESSES,
  'cluster resume': PROCESSES,
  'cluster slow': PROCESSES,
  'cluster partition': PROCESSES,
  'cluster heal': PROCESSES,
  'cluster keep': PROCESSES,
  sim: LOCAL,
  play: 'it shows a simulated cluster, and reaches no real one',
  version: LOCAL,
};

/** Every command that has no subcommands. */
export const COMMANDS: readonly string[] = leavesOf(await createProgram(''), '');

function leavesOf(command: Command, path: string): readonly string[] {
  return command.commands.flatMap((each) => {
    const name = `${path} ${each.name()}`.trim();
    return each.commands.length === 0 ? [name] : leavesOf(each, name);
  });
}
