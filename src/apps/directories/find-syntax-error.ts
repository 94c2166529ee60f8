import { isUtf8 } from 'node:buffer';
import { isEncrypted } from '../../lib/base/age-header.ts';
import { findJsonError, isJsonName } from '../../lib/config/find-json-error.ts';

/** Checks a file whose name says that it is JSON or YAML. */
export async function findSyntaxError(path: string, value: Buffer): Promise<string | undefined> {
  if (!isJsonName(path) && !/\.ya?ml$/i.test(path)) return undefined;
  if (isEncrypted(value)) return undefined;
  if (!isUtf8(value)) return 'is not UTF-8';
  if (isJsonName(path)) return findJsonError(value.toString());
  return (await import('../../lib/config/find-yaml-error.ts')).findYamlError(value.toString());
}
