import { execFile, execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { promisify } from 'node:util';
import {
  type Copy,
  DockerfileParser,
  type Env,
  type Instruction,
  type JSONInstruction,
} from 'dockerfile-ast';
import { ROOT } from '../../manual/pages.ts';

/**
 * The files and settings that a container starts with. The files are overlaid on this host's file system, which stands
 * in for the official Node image.
 */
export interface Image {
  /** Directory with the files that the instructions have added. */
  readonly layer: string;
  readonly environment: Readonly<Record<string, string>>;
  readonly folder: string;
  readonly command: readonly string[];
}

/** Where the first stage builds the package. Its steps install from a registry, so this clone's build is used instead. */
const BUILD = '/build/';
const PATH = `${dirname(process.execPath)}:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin`;

/** Executes the last stage of the Dockerfile in a directory, as an image builder does. */
export async function buildImage(layer: string): Promise<Image> {
  mkdirSync(layer, { recursive: true });
  const file = DockerfileParser.parse(readFileSync(join(ROOT, 'cluster/deploy/Dockerfile'), 'utf8'));
  const instructions = file.getInstructions();
  const last = instructions.findLastIndex((each) => each.getKeyword() === 'FROM');
  let image: Image = { layer, environment: { PATH }, folder: '/', command: [] };
  for (const each of instructions.slice(last + 1))
    image = { ...image, ...(await executeInstruction(each, image)) };
  return image;
}

async function executeInstruction(instruction: Instruction, image: Image): Promise<Partial<Image>> {
  const [first = ''] = wordsOf(instruction);
  switch (instruction.getKeyword()) {
    case 'WORKDIR':
      mkdirSync(join(image.layer, first), { recursive: true });
      return { folder: first };
    case 'COPY':
      copy(instruction as Copy, image);
      return {};
    case 'RUN':
      await runStep(instruction.getRawArgumentsContent() ?? '', image);
      return {};
    case 'ENV': {
      const properties = (instruction as Env).getProperties();
      const added = properties.map((each) => [each.getName(), each.getValue() ?? '']);
      return { environment: { ...image.environment, ...Object.fromEntries(added) } };
    }
    case 'CMD':
      return {
        command: (instruction as JSONInstruction).getJSONStrings().map((each) => each.getJSONValue()),
      };
    // A pod defines its own user, volumes and probes.
    case 'USER':
    case 'VOLUME':
    case 'EXPOSE':
    case 'HEALTHCHECK':
    case 'ENTRYPOINT':
      return {};
    default:
      throw new Error(`the test does not carry out ${instruction.getKeyword()}`);
  }
}

function copy(instruction: Copy, { layer, folder }: Image): void {
  const names = wordsOf(instruction);
  const place = names.pop() ?? '';
  const target = join(layer, resolve(folder, place));
  for (const name of names) {
    if (name === `${BUILD}node_modules`) {
      for (const each of productionPackages())
        cpSync(join(ROOT, each), join(layer, folder, each), { recursive: true });
      continue;
    }
    const path = join(ROOT, name.replace(BUILD, ''));
    const isInside = place.endsWith('/') && !statSync(path).isDirectory();
    cpSync(path, isInside ? join(target, basename(path)) : target, { recursive: true });
  }
}

/** Returns the directories that `npm ci --workspaces=false --omit=dev` installs. */
function productionPackages(): readonly string[] {
  const words = ['ls', '--all', '--parseable', '--workspaces=false', '--omit=dev', '--omit=peer'];
  const paths = execFileSync('npm', words, { cwd: ROOT, encoding: 'utf8' }).trim().split('\n');
  return paths.map((path) => relative(ROOT, path)).filter((path) => path !== '');
}

function wordsOf(instruction: Instruction): string[] {
  return instruction.getArguments().map((each) => each.getValue());
}

/** Runs a step as root. Everything that it writes goes into the layer. */
async function runStep(text: string, { layer, environment, folder }: Image): Promise<void> {
  for (const name of ['work', 'root']) mkdirSync(`${layer}-${name}`, { recursive: true });
  const script = `mount -t overlay overlay -o "lowerdir=/,upperdir=$0,workdir=$0-work" "$0-root" &&
    exec chroot "$0-root" env --chdir="$1" sh -c "$2"`;
  await promisify(execFile)('unshare', ['--mount', 'sh', '-c', script, layer, folder, text], {
    env: { ...environment },
  });
}
