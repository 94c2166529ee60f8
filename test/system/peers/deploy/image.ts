import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { shell } from '../../../support/shell.ts';
import { ROOT } from '../../manual/pages.ts';

/** The files and settings that a container starts with. */
export interface Image {
  /** The mounted root file system. */
  readonly root: string;
  readonly environment: Readonly<Record<string, string>>;
  readonly workingDirectory: string;
  readonly command: readonly string[];
  /** All settings, in Docker's format. */
  readonly config: object;
}

interface ImageConfig {
  readonly Env: readonly string[];
  readonly WorkingDir: string;
  readonly Cmd: readonly string[];
}

/** Debian with Node.js, which stands in for the official image, so that the build needs no image registry. */
const BASE_FILES = '/opt/kvorum-base-image';
const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
/** Buildah's defaults may exceed the hard limits of a container in which the tests run. */
const LIMITS = ['--ulimit=nofile=4096:4096', '--ulimit=nproc=4096:4096'];

/** Builds the Dockerfile with buildah. Its storage is in this directory, so that the stand-in hides no real image. */
export async function buildImage(directory: string, clone: string = ROOT): Promise<Image> {
  const dockerfile = join(clone, 'cluster/deploy/Dockerfile');
  if (!existsSync(BASE_FILES)) throw new Error(`${BASE_FILES} is missing: run .ci/install image`);
  const storage = [`--root=${directory}/storage`, `--runroot=${directory}/run`, '--storage-driver=overlay'];
  const buildah = async (...words: readonly string[]): Promise<string> =>
    (await shell('buildah', ...storage, ...words)).trim();

  const [, name] = /^FROM (\S+)/m.exec(readFileSync(dockerfile, 'utf8')) ?? [];
  const base = await buildah('from', 'scratch');
  await shell('cp', '--archive', `${BASE_FILES}/.`, await buildah('mount', base));
  await buildah('config', `--env=PATH=${PATH}`, base);
  await buildah('commit', '--rm', '--format=docker', base, `docker.io/library/${name}`);

  const flags = ['--pull=never', '--isolation=chroot', '--format=docker', ...LIMITS];
  await buildah('build', ...flags, `--file=${dockerfile}`, '--tag=kvorum', clone);
  const container = await buildah('from', '--pull=never', 'localhost/kvorum');
  const config: ImageConfig = JSON.parse(await buildah('inspect', container)).Docker.config;
  const { Env, WorkingDir, Cmd } = config;
  return {
    config,
    root: await buildah('mount', container),
    environment: Object.fromEntries(Env.map((each) => each.split(/=(.*)/, 2))),
    workingDirectory: WorkingDir,
    command: Cmd,
  };
}
