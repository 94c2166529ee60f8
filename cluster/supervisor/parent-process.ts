import type { Writable } from 'node:stream';

/** What a child process gets from its parent: the environment, and the streams to which its output is passed. */
export interface ParentProcess {
  readonly env: NodeJS.ProcessEnv;
  readonly stdout: Writable;
  readonly stderr: Writable & { readonly isTTY: boolean };
}
