import { readFileSync, statSync } from 'node:fs';

/** A pointer is smaller than this (Git LFS specification, "The Pointer"). */
const POINTER_BYTES_MAX = 1_024;
const POINTER =
  /^version https:\/\/(?:git-lfs|hawser)\.github\.com\/spec\/v1\r?\n(?:ext-.*\r?\n)*oid sha256:[\da-f]{64}\r?\nsize \d+\s*$/;

/** Whether a file is the pointer that stands for its contents in a clone without Git LFS, or in an archive. */
export function isLfsPointer(file: string): boolean {
  return statSync(file).size < POINTER_BYTES_MAX && POINTER.test(readFileSync(file, 'latin1'));
}
