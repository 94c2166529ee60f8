import { readFileSync } from 'node:fs';

/** Returns the commands of the first block under a heading of the page on leaks, without comments and redirections. */
export function commandsUnder(heading: string): readonly string[] {
  const [, section] = readFileSync('src/docs/operations/after-a-leak.md', 'utf8').split(`# ${heading}\n`);
  const lines = section!.split('```')[1]!.matchAll(/^npx kvorum ([^#>\n]+)/gm);
  return Array.from(lines, ([, line]) => line!.trim());
}
