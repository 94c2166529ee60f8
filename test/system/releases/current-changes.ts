import { readPage } from '../manual/pages.ts';

/** Returns the changelog's section about this release, on one line. */
export function currentChanges(): string {
  const { version }: { readonly version: string } = JSON.parse(readPage('package.json'));
  const heading = version.split('.', 2).join('.');
  const section = readPage('CHANGELOG.md')
    .split(/^## /m)
    .find((each) => each.startsWith(heading));
  if (section === undefined) throw new Error(`the changelog has no section ${heading}`);
  return section.replaceAll(/\s+/g, ' ');
}
