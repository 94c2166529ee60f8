import { type Document, LineCounter, parseAllDocuments } from 'yaml';
import { errorMessage } from '../base/errors.ts';
import { addDuplicateKeyErrors } from './add-duplicate-key-errors.ts';
import { missingAnchors, type YamlIssue } from './yaml-issues.ts';

/** Describes the first error in another program's YAML, which may have several documents and its own tags. Takes linear time. */
export function findYamlError(text: string): string | undefined {
  const lineCounter = new LineCounter();
  const options = { lineCounter, prettyErrors: false, uniqueKeys: false };
  try {
    // YAML allows a lone carriage return as a line break, but the parser does not.
    for (const document of parseAllDocuments(text.replaceAll(/\r\n?/g, '\n'), options)) {
      const issue = firstIssue(document);
      if (issue === undefined) continue;
      const { line, col } = lineCounter.linePos(issue.offset);
      return `${issue.detail} at line ${line}, column ${col}`;
    }
    return undefined;
  } catch (error) {
    return errorMessage(error);
  }
}

/** Converting the document would find a missing anchor too, but it searches all earlier nodes for each alias. */
function firstIssue(document: Document): YamlIssue | undefined {
  addDuplicateKeyErrors(document);
  const [error] = document.errors;
  if (error !== undefined) return { offset: error.pos[0], detail: error.message };
  const [alias] = missingAnchors(document);
  return alias && { offset: alias.offset, detail: 'An alias has no earlier anchor' };
}
