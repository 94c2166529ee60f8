import { execFile } from 'node:child_process';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { temporaryDirectory } from './temporary-directory.ts';

/** Uses Debian's `golang-*-dev` packages instead of modules, so that a build needs neither the network nor a C compiler. */
const GO_ENVIRONMENT = { GO111MODULE: 'off', GOPATH: '/usr/share/gocode', CGO_ENABLED: '0' };

/**
 * Compiles a Go program that consists of one file, and returns the path of its executable in a temporary directory.
 * The first build on a host takes a minute, so `.ci/install` fills Go's cache by building every `*.go` file under `test`.
 *
 * @param source - path of the file, absolute or from the repository's root
 */
export async function buildGoProgram(source: string): Promise<string> {
  const executable = join(temporaryDirectory(), basename(source, '.go'));
  await promisify(execFile)('go', ['build', '-ldflags=-s -w', '-o', executable, source], {
    env: { ...process.env, ...GO_ENVIRONMENT },
  });
  return executable;
}
