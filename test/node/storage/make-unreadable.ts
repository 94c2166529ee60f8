import { readdir, rename, symlink } from 'node:fs/promises';
import { join } from 'node:path';

/** Makes opening these files fail with ELOOP, an error that a node does not know. Returns a function that undoes it. */
export async function makeUnreadable(directory: string, names: RegExp): Promise<() => Promise<void>> {
  const paths = (await readdir(directory))
    .filter((name) => names.test(name))
    .map((name) => join(directory, name));
  for (const path of paths) {
    await rename(path, `${path}.intact`);
    await symlink(path, path);
  }
  return async () => {
    for (const path of paths) await rename(`${path}.intact`, path);
  };
}
