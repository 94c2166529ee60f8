import { pointerSegments } from '../../../../lib/schema/json-pointer.ts';
import { readYesNo } from '../../../../lib/text/read-yes-no.ts';
import { schemaFindings } from '../../../../routing/checking/settings-schema.ts';
import { withoutFixedFields } from '../../../../routing/stored-document.ts';

/**
 * Coerces configuration values to the expected type where the intent is unambiguous, such as `yes` to true, `95%` to a
 * number, and a single string to a list.
 */
export function coerceSettings(value: unknown): unknown {
  const current = withoutFixedFields(value);
  const meant = structuredClone(current);
  for (const { finding } of schemaFindings(current)) {
    if (finding.keyword !== 'type') continue;
    const isChoice = /\/anyOf\/\d+$/.test(finding.schemaPath);
    replaceAt(meant, finding.instancePath, (original) => {
      if (typeof original !== 'string') return original;
      const type = String(finding.params.type);
      if (type === 'boolean') return readYesNo(original) ?? original;
      if (type === 'number')
        return /^\d+(\.\d+)? ?%?$/.test(original) ? Number.parseFloat(original) : original;
      return type === 'array' && !isChoice ? [original] : original;
    });
  }
  return meant;
}

/** Replaces the value at a JSON pointer. */
function replaceAt(value: unknown, pointer: string, change: (found: unknown) => unknown): void {
  const steps = pointerSegments(pointer);
  const last = steps.at(-1);
  let group = value as Record<string, unknown> | undefined;
  for (const step of steps.slice(0, -1)) group = group?.[step] as Record<string, unknown> | undefined;
  if (last !== undefined && group !== undefined) group[last] = change(group[last]);
}
