import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { HostAddress, SiteAddresses } from './site-addresses.ts';

/** Directory in which the operator works. */
export const HOME = '/home/ann';
/** Unix socket through which the host's processes request what systemd and SSH would do. */
export const CONTROL_SOCKET = '/run/door';

/** Directories that are private to each host. It shares all others with the test machine. */
const PRIVATE_DIRECTORIES = ['/etc', '/srv', '/var/lib', '/home', '/run', '/usr'] as const;

/**
 * Mounts a host's directories, which are below $0, over those of the test machine. The mounts are invisible outside the
 * host's namespace.
 */
const MOUNTS = PRIVATE_DIRECTORIES.map((directory) => `mount --rbind "$0${directory}" ${directory}`).join(
  ' && ',
);

/** Where systemd looks for programs. */
const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** Stands in for sudo. The operator is already root. */
const SUDO = `sudo() {
  if [ "$1" != -u ]; then "$@"; return; fi
  HOME=$(getent passwd "$2" | cut -d: -f6) setpriv --reuid="$2" --regid="$2" --init-groups "\${@:3}"
}`;

interface HostOptions {
  readonly address: HostAddress;
  readonly addresses: SiteAddresses;
  readonly files: string;
  /** Environment variables of every process. */
  readonly variables: Readonly<Record<string, string>>;
  /** Host from which the installed programs are copied. */
  readonly like?: Host | undefined;
}

/** One host of a site, with private directories and its own ports on 127.0.0.1. */
export class Host {
  /** Name and ports of the host. They change when the host moves. */
  address: HostAddress;
  readonly #addresses: SiteAddresses;
  readonly #files: string;
  readonly #variables: Readonly<Record<string, string>>;

  constructor({ address, addresses, files, variables, like }: HostOptions) {
    this.address = address;
    this.#addresses = addresses;
    this.#files = files;
    this.#variables = variables;
    for (const directory of ['/srv', '/var/lib', HOME, '/run', '/usr']) {
      mkdirSync(this.path(directory), { recursive: true });
    }
    cpSync('/etc', this.path('/etc'), { recursive: true, verbatimSymlinks: true });
    // Disable DNS lookups.
    writeFileSync(this.path('/etc/nsswitch.conf'), 'passwd: files\ngroup: files\nhosts: files\n');
    this.setNameResolution(true);
    writeFileSync(this.path(`${HOME}/.curlrc`), addresses.curlSettings(address));
    this.#mountPrograms(like);
  }

  /** Returns the path at which the test can access a file of this host. */
  path(path: string): string {
    return join(this.#files, path);
  }

  /** Enables or disables name resolution of the other hosts, to simulate a network that is not up yet. */
  setNameResolution(isUp: boolean): void {
    const names = isUp ? this.#addresses.names : [];
    writeFileSync(this.path('/etc/hosts'), `127.0.0.1 ${['localhost', ...names].join(' ')}\n`);
  }

  /** Runs shell lines as the operator would type them, and returns their output. */
  async type(lines: string, variables: Readonly<Record<string, string>> = {}): Promise<string> {
    const script = `set -e\n${SUDO}\ncd ${HOME}\n${this.#addresses.substitute(lines)}`;
    const [file, ...args] = this.enter(['bash', '-c', script]);
    const env = { PATH, HOME, npm_config_offline: 'true', ...this.#variables, ...variables };
    const { stdout } = await promisify(execFile)(file, args, { env });
    return stdout;
  }

  /** Starts a process in its own session. Its output goes to the file descriptor `log`. */
  spawn(command: readonly string[], variables: Readonly<Record<string, string>>, log: number): ChildProcess {
    const [file, ...args] = this.enter(command);
    const env = { PATH, ...this.#variables, ...this.#addresses.variables(this.address), ...variables };
    return spawn(file, args, { cwd: '/', env, detached: true, stdio: ['ignore', log, log] });
  }

  /** Wraps a command so that it runs in this host's mount namespace. */
  enter(command: readonly string[]): [string, ...string[]] {
    const inside = ['sh', '-c', `${MOUNTS} && exec "$@"`, this.#files, ...command];
    return ['unshare', '--mount', '--propagation', 'private', ...inside];
  }

  /** Mounts `/usr` as an overlay: the programs of the test machine, plus what the host installs. */
  #mountPrograms(like: Host | undefined): void {
    const [added, work] = [this.path('/added'), this.path('/work')];
    mkdirSync(work);
    if (like === undefined) {
      mkdirSync(join(added, 'local/sbin'), { recursive: true });
      for (const name of ['systemctl', 'scp']) {
        const script = `#!/bin/sh\nexec curl --silent --show-error --fail --unix-socket ${CONTROL_SOCKET} --data "$*" http://host/${name}\n`;
        writeFileSync(join(added, 'local/sbin', name), script, { mode: 0o755 });
      }
    } else cpSync(like.path('/added'), added, { recursive: true, verbatimSymlinks: true });
    const layers = `lowerdir=/usr,upperdir=${added},workdir=${work}`;
    execFileSync('mount', ['-t', 'overlay', '-o', layers, 'overlay', this.path('/usr')]);
  }
}
