import { StoreError } from '../base/errors.ts';

/** The keys and indexes that lead to a field, such as `routes`, 2 and `to`. */
export type FieldPath = readonly (string | number)[];

/** One validation error in the configuration. */
export interface SettingsIssue {
  readonly path: FieldPath;
  /** Line number in the file, starting at 1. Absent if the configuration does not come from text. */
  readonly line?: number;
  readonly detail: string;
  /** The system's error code, such as EACCES, if a file could not be read. */
  readonly code?: string | undefined;
}

/** Thrown for an invalid configuration, with all its validation errors. Its code is CONFIG_INVALID. */
export class SettingsError extends StoreError {
  override readonly name: string = 'SettingsError';
  readonly faults: readonly SettingsIssue[];

  /** @param source - name of the file or other source of the configuration */
  constructor(source: string, issues: readonly SettingsIssue[]) {
    const lines = issues.map(describeSettingsIssue);
    const message =
      lines.length === 1 ? `${source}: ${lines.join('')}` : [`${source}:`, ...lines].join('\n  ');
    super('CONFIG_INVALID', message, { advice: 'Correct what the message names; nothing was changed.' });
    this.faults = issues;
  }
}

/** Formats a validation error as `routes[2].to, line 14: there is no service …`. */
export function describeSettingsIssue({ path, line, detail }: SettingsIssue): string {
  const locations = [nameOfField(path), line === undefined ? '' : `line ${line}`].filter(
    (each) => each !== '',
  );
  return locations.length === 0 ? detail : `${locations.join(', ')}: ${detail}`;
}

function nameOfField(path: FieldPath): string {
  return path
    .map((step, depth) => {
      if (typeof step === 'number') return `[${step}]`;
      if (!/^[\w-]+$/.test(step)) return `[${JSON.stringify(step.slice(0, 100))}]`;
      return depth === 0 ? step : `.${step}`;
    })
    .join('');
}
