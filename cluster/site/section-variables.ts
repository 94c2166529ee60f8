/** Finds the variables that a site's own sections use, besides Kvorum's. Services do not inherit them unasked. */

import { readFileSync } from 'node:fs';
import { readCacheFile } from '../../src/apps/gateway/cache-file.ts';
import { isRecord } from '../../src/lib/base/is-object.ts';
import { tryOr } from '../../src/lib/base/try-or.ts';
import { SettingsError } from '../../src/lib/config/settings-error.ts';
import type { Environment } from './resolve-fields.ts';
import type { PlannedProgram } from './supervised-program.ts';

/** A region is no secret, and a service that has credentials of its own still needs it. */
const AWS_VARIABLE = /^AWS_(?!(?:DEFAULT_)?REGION$)/;
/** The fields that say where backups go: a destination, or a command such as `aws s3 cp - s3://bucket/file`. */
const DESTINATION_FIELDS: readonly string[] = ['to', 'pipe', 'after'];
const S3_ADDRESS = /\bs3:\/\//i;
/** How a gateway's configuration refers to a variable. */
const REFERENCE = /\benv:(\w+)/g;

interface Sources {
  /** The variables that all processes of the host inherit. */
  readonly environment: Environment;
  /** The gateways' configuration in the store, as JSON. By default, it is the copy that this host's gateway has kept. */
  readonly gatewayDocument?: string | undefined;
}

/** Returns the names of the inherited variables that a section uses. One that the section sets itself is not inherited. */
export async function findSectionVariables(
  section: PlannedProgram,
  { environment, gatewayDocument }: Sources,
): Promise<readonly string[]> {
  const inherited = Object.keys(environment).filter((name) => !(name in section.environment));
  if (section.kind === 'backups')
    return DESTINATION_FIELDS.some((field) => S3_ADDRESS.test(textOf(section, field) ?? ''))
      ? inherited.filter((name) => AWS_VARIABLE.test(name))
      : [];
  const file = textOf(section, 'settings');
  const document = await (file === undefined
    ? (gatewayDocument ?? readKeptDocument(section))
    : readDocument(file));
  const referenced = new Set(Array.from(document.matchAll(REFERENCE), ([, name]) => name));
  return inherited.filter((name) => referenced.has(name));
}

/** The text of an invalid file counts, so that an error in it grants nothing. */
async function readDocument(file: string): Promise<string> {
  const { loadFile } = await import('../../src/apps/gateway/settings/reading/load-file.ts');
  try {
    return JSON.stringify(await loadFile(file));
  } catch (error) {
    if (!(error instanceof SettingsError)) throw error;
    return tryOr(() => readFileSync(file, 'utf8'), '');
  }
}

/** A host starts its processes without the store, so only the gateway's copy shows the stored configuration. */
async function readKeptDocument(gateway: PlannedProgram): Promise<string> {
  const file = textOf(gateway, 'keep');
  const kept = file === undefined ? undefined : await readCacheFile(file);
  return isRecord(kept) && typeof kept['document'] === 'string' ? kept['document'] : '';
}

function textOf({ settings }: PlannedProgram, name: string): string | undefined {
  return settings.find(({ field }) => field === name)?.texts[0];
}
