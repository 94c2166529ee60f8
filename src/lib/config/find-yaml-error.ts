import { parseAllDocuments } from 'yaml';
import { errorMessage } from '../base/errors.ts';

/** Describes the first error in another program's YAML, which may have several documents and its own tags. */
export function findYamlError(text: string): string | undefined {
  try {
    // YAML allows a lone carriage return as a line break, but the parser does not.
    for (const document of parseAllDocuments(text.replaceAll(/\r\n?/g, '\n'))) {
      const [error] = document.errors;
      if (error !== undefined) return error.message.replace(/:\n[^]*/, '');
      // Only the conversion finds an alias without an anchor.
      document.toJS({ mapAsMap: true, maxAliasCount: -1 });
    }
    return undefined;
  } catch (error) {
    return errorMessage(error);
  }
}
