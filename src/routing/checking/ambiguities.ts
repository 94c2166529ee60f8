import { nearestWord } from '../../lib/base/nearest-word.ts';
import type { SettingsIssue } from '../../lib/config/settings-error.ts';
import type { RouteSettings } from '../gateway-settings.ts';
import { listOf } from '../units.ts';

/** Top-level sections of the configuration whose keys are names to which routes and policies refer. */
export type NamingGroup = 'policies' | 'issuers' | 'services';

/** Route fields that affect neither the destination nor which requests match. */
const NON_ROUTING_FIELDS: ReadonlySet<string | number> = new Set([
  'name',
  'use',
  'timeout',
  'maxBody',
  'api',
  'allowEncodedSlashes',
  'status',
  'allow',
  'deny',
  'forwardAuth',
  'requestHeaders',
  'responseHeaders',
  'compress',
  'mirror',
  'mirrorMaxBody',
  'errorPages',
  'interceptErrors',
  'maintenance',
]);

/** Decides which checks to skip because a schema error obscures what the author meant. */
export class Ambiguities {
  readonly #issues: readonly SettingsIssue[];
  readonly #settings: object;

  /** @param issues - schema errors in the configuration */
  constructor(issues: readonly SettingsIssue[], settings: object) {
    this.#issues = issues;
    this.#settings = settings;
  }

  /** Whether the names defined in `group` are uncertain, because an invalid top-level field may be a misspelling of it. */
  affectsNames(group: NamingGroup): boolean {
    return this.#issues.some(
      ({ path: [field = '', ...rest] }) =>
        rest.length === 0 &&
        (!Object.hasOwn(this.#settings, group) || nearestWord(String(field), [group]) !== undefined),
    );
  }

  /** Whether a schema error makes a route's destination or match conditions unclear. */
  affectsRoute(position: number): boolean {
    return this.#issues.some(
      ({ path: [group, at, field = ''] }) =>
        group === 'routes' && at === position && !NON_ROUTING_FIELDS.has(field),
    );
  }

  /** Whether a schema error makes it unclear which policies, and so which access rules, apply to a route. */
  affectsRules(position: number, { use }: RouteSettings): boolean {
    const used = listOf(use);
    return (
      this.affectsNames('policies') ||
      this.#issues.some(
        ({ path: [group, name, field] }) =>
          (group === 'policies' && used.includes(String(name))) ||
          (group === 'routes' && name === position && field === 'use'),
      )
    );
  }
}
