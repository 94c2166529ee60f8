import { note, print, printJson } from '../../../output/output.ts';
import { printSentences } from '../../../output/print-sentences.ts';

/** The diagnosis of why something does not work. */
export interface Finding {
  /** One sentence that names the cause, or says that there is none. */
  readonly answer: string;
  /** The facts that support the diagnosis. */
  readonly evidence: readonly (readonly [what: string, found: string])[];
  /** Next step; undefined if nothing is wrong. */
  readonly next?: string | undefined;
}

export function printFinding(finding: Finding, { json = false }: { readonly json?: boolean }): void {
  if (json) {
    const evidence = finding.evidence.map(([what, found]) => ({ what, found }));
    printJson({ ...finding, evidence });
    return;
  }
  print(finding.answer);
  if (finding.evidence.length > 0) {
    print('');
    printSentences(['WHAT', 'FOUND'], finding.evidence);
  }
  if (finding.next !== undefined) note(`\n${finding.next}`);
}
