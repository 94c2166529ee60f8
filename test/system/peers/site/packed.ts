import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { shell } from '../../../support/shell.ts';
import { ROOT } from '../../manual/pages.ts';
import { packClient } from '../../package/installed.ts';

/** Writes the package as `kvorum.tgz` into a directory, with all its dependencies bundled, so that npm downloads nothing. */
export async function packInto(directory: string): Promise<void> {
  const name = await shell(
    'npm',
    'pack',
    '--silent',
    '--ignore-scripts',
    ROOT,
    '--pack-destination',
    directory,
  );
  const packed = join(directory, name.trim());
  await shell('tar', '-xzf', packed, '-C', directory);
  rmSync(packed);
  const scope = ['--prefix', ROOT, '--workspaces=false', '--omit=dev'];
  const list = await shell('npm', 'ls', ...scope, '--all', '--parseable');
  await repack(directory, 'kvorum.tgz', list.trim().split('\n').slice(1));
}

/** Like `packInto`, for `kvorum-client.tgz`. */
export async function packClientInto(directory: string): Promise<void> {
  const packed = await packClient(directory);
  await shell('tar', '-xzf', packed, '-C', directory);
  rmSync(packed);
  const list = await shell(
    'npm',
    'ls',
    '--prefix',
    ROOT,
    '--workspace=kvorum-client',
    '--all',
    '--parseable',
  );
  await repack(directory, 'kvorum-client.tgz', list.trim().split('\n').slice(2));
}

/** Packs the extracted package in a directory again, with the dependencies at these paths. */
async function repack(directory: string, name: string, dependencies: readonly string[]): Promise<void> {
  const files = join(directory, 'package');
  for (const path of dependencies) cpSync(path, join(files, relative(ROOT, path)), { recursive: true });
  const about = JSON.parse(readFileSync(join(files, 'package.json'), 'utf8')) as {
    readonly dependencies: Readonly<Record<string, string>>;
  };
  const bundleDependencies = Object.keys(about.dependencies);
  writeFileSync(join(files, 'package.json'), JSON.stringify({ ...about, bundleDependencies }));
  await shell('tar', '-czf', join(directory, name), '-C', directory, 'package');
  rmSync(files, { recursive: true });
}
