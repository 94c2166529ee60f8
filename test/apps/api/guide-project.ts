import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { codeBlocks } from '../../system/manual/pages.ts';
import { createProject } from '../../system/manual/project.ts';

const BLOCKS = codeBlocks('src/docs/guides/other-languages.md');

/** Returns the guide's code block that contains these words. */
export function guideBlock(words: string): string {
  return BLOCKS.find(({ text }) => text.includes(words))!.text;
}

/** Creates a project with the files of the guide. Returns its directory. */
export function createGuideProject(edit: (text: string) => string = String): string {
  const directory = temporaryDirectory();
  createProject(directory);
  for (const { text } of BLOCKS) {
    const [, file] = /^(?:#|\/\/) (\w+\.\w+)\n/.exec(text) ?? [];
    if (file !== undefined) writeFileSync(join(directory, file), edit(text));
  }
  return directory;
}
