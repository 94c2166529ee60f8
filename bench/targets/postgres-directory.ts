import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const VERSIONS = '/usr/lib/postgresql';

/** A temporary database of Debian's PostgreSQL. It refuses to run as root, so root runs it as the user `postgres`. */
export class PostgresDirectory {
  readonly path: string = mkdtempSync(join(tmpdir(), 'kvorum-postgres-'));
  readonly #user: string;
  readonly #programs = programsPath() ?? VERSIONS;
  readonly #owner =
    process.getuid?.() === 0 ? { uid: idOfPostgres('-u'), gid: idOfPostgres('-g') } : undefined;

  /** @param user - the superuser, who needs no password */
  constructor(user: string) {
    this.#user = user;
    if (this.#owner !== undefined) chownSync(this.path, this.#owner.uid, this.#owner.gid);
    const flags = ['--auth=trust', '--no-sync', '--encoding=UTF8', '--locale=C', `--username=${user}`];
    execFileSync(join(this.#programs, 'initdb'), [...flags, 'data'], { ...this.#owner, cwd: this.path });
  }

  /** Starts a server on 127.0.0.1. Its output is discarded. */
  serve(port: number, settings: Readonly<Record<string, string>>, data: string = 'data'): ChildProcess {
    const flags = Object.entries(settings).flatMap(([name, value]) => ['-c', `${name}=${value}`]);
    const args = ['-D', data, '-h', '127.0.0.1', '-p', String(port), '-k', '', ...flags];
    const options = { ...this.#owner, cwd: this.path, stdio: 'ignore' } as const;
    return spawn(join(this.#programs, 'postgres'), args, options);
  }

  /** Copies the database of the server on this port to the directory `data`, for a standby of it. */
  copyForStandby(port: number, data: string): void {
    const flags = [
      '--host=127.0.0.1',
      `--port=${port}`,
      `--username=${this.#user}`,
      '--write-recovery-conf',
      '--checkpoint=fast',
    ];
    execFileSync(join(this.#programs, 'pg_basebackup'), [...flags, `--pgdata=${data}`], {
      ...this.#owner,
      cwd: this.path,
    });
  }

  remove(): void {
    rmSync(this.path, { recursive: true, force: true });
  }
}

/** Whether Debian's PostgreSQL server is installed. */
export function hasPostgres(): boolean {
  return programsPath() !== undefined;
}

function programsPath(): string | undefined {
  const versions = existsSync(VERSIONS) ? readdirSync(VERSIONS).toSorted() : [];
  return versions
    .map((each) => join(VERSIONS, each, 'bin'))
    .findLast((bin) => existsSync(join(bin, 'initdb')));
}

function idOfPostgres(flag: '-u' | '-g'): number {
  return Number(execFileSync('id', [flag, 'postgres'], { encoding: 'utf8' }));
}
