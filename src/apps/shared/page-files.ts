import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { constants, gzipSync } from 'node:zlib';
import { StoreError } from '../../lib/base/errors.ts';

/** A static file of a page, ready to send. */
export interface PageFile {
  readonly type: string;
  readonly plain: Buffer;
  readonly zipped: Buffer;
}

/** Possible locations of the built pages: next to a bundle, or relative to this source file. */
const PAGE_LOCATIONS = ['./', '../../../dist/package/'];

const TYPES: Readonly<Record<string, string>> = {
  'index.html': 'text/html; charset=utf-8',
  'page.js': 'text/javascript; charset=utf-8',
  'page.css': 'text/css; charset=utf-8',
  'icon.svg': 'image/svg+xml',
};

const PAGE_SPECIFIC_TYPES = { dashboard: {}, play: { 'scenarios.json': 'application/json' } };

/**
 * Reads a page's files, keyed by file name.
 *
 * @param page - name of the page's directory in the build
 * @throws StoreError CONFIG_INVALID if the build does not contain the files
 */
export function readPageFiles(page: 'dashboard' | 'play'): ReadonlyMap<string, PageFile> {
  for (const directory of PAGE_LOCATIONS) {
    try {
      return new Map(
        Object.entries({ ...TYPES, ...PAGE_SPECIFIC_TYPES[page] }).map(([name, type]) => {
          const plain = readFileSync(new URL(`${directory}${page}/${name}`, import.meta.url));
          return [name, { type, plain, zipped: gzipSync(plain, { level: constants.Z_BEST_COMPRESSION }) }];
        }),
      );
    } catch {
      // Tries the next location.
    }
  }
  throw new StoreError('CONFIG_INVALID', `this build lacks the page of \`kvorum ${page}\``, {
    advice: 'Run `npm run build`.',
  });
}

/** Returns a content hash that changes whenever any file changes. */
export function versionOf(files: ReadonlyMap<string, PageFile>): string {
  const hash = createHash('sha256');
  for (const { plain } of files.values()) hash.update(plain);
  return hash.digest('base64url');
}
