import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, chownSync, closeSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Image } from './image.ts';

/** Settings of a container, on top of its image. */
export interface ContainerOptions {
  readonly name: string;
  /** `user:group` as numbers. */
  readonly user: string;
  /** Network namespace. */
  readonly namespace: string;
  /** File with all host names of the network, in /etc/hosts format. It replaces a DNS server. */
  readonly names: string;
  /** Directory for the container's files. */
  readonly files: string;
  readonly command?: readonly string[] | undefined;
  readonly environment?: Readonly<Record<string, string>> | undefined;
  /** Environment variables by which the test finds the processes. */
  readonly marks: Readonly<Record<string, string>>;
  /** Host directories, by their mount points in the container. */
  readonly volumes: Readonly<Record<string, string>>;
  readonly isReadOnly?: boolean;
}

/**
 * Assembles the root file system: $0 is the container's directory, $1 the image's files, $2 the hosts file, and $3
 * whether it is read-only.
 */
const ASSEMBLE = `set -e
  mount -t overlay overlay -o "lowerdir=$1,upperdir=$0/upper,workdir=$0/work" "$0/root"
  mount --rbind /dev "$0/root/dev"
  mount -t proc proc "$0/root/proc"
  mount --bind "$2" "$0/root/etc/hosts"
  while [ "$4" != -- ]; do mkdir -p "$0/root$4"; mount --bind "$5" "$0/root$4"; set -- "$1" "$2" "$3" "\${@:6}"; done
  if [ "$3" = true ]; then mount -o remount,bind,ro "$0/root"; fi
  shift 4`;

/**
 * A process that runs as it would in a container: as PID 1 in its own namespaces, on an image's file system. No other
 * process intercepts its signals.
 */
export class Container {
  readonly name: string;
  readonly #image: Image;
  readonly #options: ContainerOptions;
  readonly #child: ChildProcess;
  readonly ended: Promise<number | null>;

  constructor(image: Image, options: ContainerOptions) {
    this.name = options.name;
    this.#image = image;
    this.#options = options;
    for (const directory of ['upper/etc', 'work', 'root'])
      mkdirSync(join(options.files, directory), { recursive: true });
    writeFileSync(join(options.files, 'upper/etc/nsswitch.conf'), 'hosts: files\n');
    writeFileSync(join(options.files, 'upper/etc/hosts'), '');
    const log = openSync(this.#log, 'a');
    this.#child = this.#enter(options.command ?? image.command, log);
    closeSync(log);
    this.ended = once(this.#child, 'exit').then(([status]) => status as number | null);
  }

  get isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** Everything that the container has printed. */
  get output(): string {
    return readFileSync(this.#log, 'utf8');
  }

  /** Sends SIGTERM and returns the exit status. After the grace period, kills the container and returns undefined. */
  async stop(graceMs: number): Promise<number | null | undefined> {
    let isLate = false;
    this.#signal('SIGTERM');
    const late = setTimeout(() => {
      isLate = true;
      this.kill();
    }, graceMs);
    const status = await this.ended;
    clearTimeout(late);
    return isLate ? undefined : status;
  }

  /** Kills the init process directly: its parent's exit does not reach it, since it has changed its user. */
  kill(): void {
    this.#signal('SIGKILL');
  }

  /** Runs another command in the container, as `docker exec` does, and returns its output. */
  async run(command: readonly string[], input?: Uint8Array): Promise<string> {
    const pid = this.#first;
    const { environment, workingDirectory } = this.#image;
    const [uid = '0', gid = '0'] = this.#options.user.split(':');
    const variables = { ...environment, ...this.#options.environment };
    const entered = ['--all', '--target', String(pid), '--root', `--setuid=${uid}`, `--setgid=${gid}`];
    const words = ['env', '-i', `--chdir=${workingDirectory}`, ...assignments(variables), ...command];
    const running = promisify(execFile)('nsenter', [...entered, ...words]);
    running.child.stdin?.end(input);
    return (await running).stdout;
  }

  get #log(): string {
    return join(this.#options.files, 'output.log');
  }

  /** Host PID of the container's init process. */
  get #first(): number {
    const { pid } = this.#child;
    const [first = ''] = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ');
    if (first === '') throw new Error(`${this.name} does not run`);
    return Number(first);
  }

  #signal(signal: NodeJS.Signals): void {
    if (this.isRunning) process.kill(this.#first, signal);
  }

  #enter(command: readonly string[], log: number): ChildProcess {
    const {
      name,
      user,
      namespace,
      names,
      files,
      environment,
      marks,
      volumes,
      isReadOnly = false,
    } = this.#options;
    const { root, environment: preset, workingDirectory } = this.#image;
    const mounts = Object.entries(volumes).flat();
    const script = `hostname "$HOST"\n${ASSEMBLE}\nexec chroot --userspec=${user} "$0/root" env -i --chdir=${workingDirectory} "$@"`;
    const variables = assignments({ ...preset, HOSTNAME: name, ...environment, ...marks });
    const args = [files, root, names, String(isReadOnly), ...mounts, '--', ...variables, ...command];
    const own = ['--mount', '--uts', '--ipc', '--pid', '--fork', '--kill-child', 'bash', '-c', script];
    return spawn('ip', ['netns', 'exec', namespace, 'unshare', ...own, ...args], {
      cwd: '/',
      env: { PATH: preset['PATH'], HOST: name, ...marks },
      stdio: ['ignore', log, log],
    });
  }
}

/** Creates a volume unless it exists. As in Kubernetes, it is owned by root and writable by a group. */
export function makeVolume(path: string, group: number): void {
  mkdirSync(path, { recursive: true });
  chownSync(path, 0, group);
  chmodSync(path, 0o2775);
}

function assignments(variables: Readonly<Record<string, string>>): readonly string[] {
  return Object.entries(variables).map(([name, value]) => `${name}=${value}`);
}
