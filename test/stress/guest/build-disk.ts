import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { present } from '../../../src/lib/base/assert.ts';
import { shell } from '../../support/shell.ts';
import { codeBlocks, ROOT, TUTORIAL } from '../../system/manual/pages.ts';
import { buildImage, type Image } from '../../system/peers/deploy/image.ts';
import { packInto } from '../../system/peers/site/packed.ts';
import { Sweeper } from '../../system/peers/sweeper.ts';
import { RELEASES } from '../../system/releases/releases.ts';

/** What `.ci/install guest` has built. */
export const SYSTEM = '/opt/kvorum-guest';
/** Holds the latest disk, named after the hash of its sources. */
const CACHE = '/var/cache/kvorum-guest';
const SOURCES = ['src', 'cli', 'cluster', 'package*.json', 'test/stress/guest/build-*', ':!*.md'];
const RELEASE = present(RELEASES.at(-1), 'there is a release').commit;

/** Returns the path of a disk with the package, the tutorial's application, and images of this and the last release. */
export async function buildDisk(): Promise<string> {
  if (!existsSync(join(SYSTEM, 'build-system.sh')))
    throw new Error(`${SYSTEM} is missing: run .ci/install guest`);
  const disk = join(CACHE, `${await hashSources()}.img`);
  if (existsSync(disk)) return disk;
  console.info(`building ${disk}`);
  rmSync(CACHE, { recursive: true, force: true });
  mkdirSync(CACHE);
  await using sweeper = new Sweeper('guest-disk');
  const { directory } = sweeper;
  // Overlay layers cannot sit on the overlay of a container in which this may run.
  await shell('mount', '-t', 'tmpfs', 'tmpfs', directory);
  const root = join(directory, 'root');
  await shell('cp', '--archive', join(SYSTEM, 'root'), root);
  await installPackage(root);
  await installImages(root, directory);
  await shell('mke2fs', '-q', '-t', 'ext4', '-d', root, `${disk}.partial`, '24G');
  renameSync(`${disk}.partial`, disk);
  return disk;
}

async function hashSources(): Promise<string> {
  const list = await shell(
    'git',
    '-C',
    ROOT,
    'ls-files',
    '--cached',
    '--others',
    '--exclude-standard',
    ...SOURCES,
  );
  const hash = createHash('sha256')
    .update(RELEASE)
    .update(JSON.stringify(codeBlocks(TUTORIAL)));
  for (const name of list.trim().split('\n').toSorted())
    if (existsSync(join(ROOT, name))) hash.update(name).update(readFileSync(join(ROOT, name)));
  return hash.digest('hex').slice(0, 16);
}

async function installPackage(root: string): Promise<void> {
  const project = join(root, 'srv/expenses');
  writeFile(join(project, 'package.json'), '{ "type": "module" }');
  await packInto(project);
  const prefix = `--prefix=${root}/usr/local`;
  await shell('npm', 'install', '--global', '--ignore-scripts', prefix, join(project, 'kvorum.tgz'));
  cpSync(join(ROOT, 'node_modules/zod'), join(project, 'node_modules/zod'), { recursive: true });
  symlinkSync('/usr/local/lib/node_modules/kvorum', join(project, 'node_modules/kvorum'));
  for (const { text, file = /^<!-- (\S+) -->/.exec(text)?.[1] } of codeBlocks(TUTORIAL))
    if (file !== undefined) writeFile(join(project, file), text);
}

/** Adds the images `kvorum:latest` and `kvorum:previous`, and their deployment files in `/root/latest` and `/root/previous`. */
async function installImages(root: string, directory: string): Promise<void> {
  const previous = join(directory, 'release');
  await shell('git', '-C', ROOT, 'archive', '--prefix=release/', `--output=${previous}.tar`, RELEASE);
  await shell('tar', '-xf', `${previous}.tar`, '-C', directory);
  const docker = join(root, 'var/lib/docker');
  const tags: Record<string, string> = {};
  for (const [tag, clone] of Object.entries({ latest: ROOT, previous })) {
    tags[`kvorum:${tag}`] = await storeImage(docker, tag, await buildImage(join(directory, tag), clone));
    cpSync(join(clone, 'cluster/deploy'), join(root, 'root', tag, 'cluster/deploy'), { recursive: true });
  }
  writeFile(
    join(docker, 'image/overlay2/repositories.json'),
    JSON.stringify({ Repositories: { kvorum: tags } }),
  );
}

/** Writes an image as one layer into Docker's overlay2 store, since unpacking is slow in the guest. Returns its ID. */
async function storeImage(docker: string, tag: string, { root, config }: Image): Promise<string> {
  const layer = sha256(tag);
  const link = tag.toUpperCase().padEnd(26, 'X');
  writeFile(join(docker, 'overlay2', layer, 'link'), link);
  await shell('cp', '--archive', root, join(docker, 'overlay2', layer, 'diff'));
  mkdirSync(join(docker, 'overlay2/l'), { recursive: true });
  symlinkSync(`../${layer}/diff`, join(docker, 'overlay2/l', link));
  for (const [name, text] of Object.entries({ 'cache-id': layer, diff: `sha256:${layer}`, size: '1' }))
    writeFile(join(docker, 'image/overlay2/layerdb/sha256', layer, name), text);
  const rootfs = { type: 'layers', diff_ids: [`sha256:${layer}`] };
  const image = JSON.stringify({ architecture: 'amd64', os: 'linux', config, rootfs });
  writeFile(join(docker, 'image/overlay2/imagedb/content/sha256', sha256(image)), image);
  return `sha256:${sha256(image)}`;
}

function writeFile(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

function sha256(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}
