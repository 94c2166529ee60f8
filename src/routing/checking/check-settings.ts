import { isObject } from '../../lib/base/is-object.ts';
import { type FieldPath, SettingsError, type SettingsIssue } from '../../lib/config/settings-error.ts';
import type { GatewaySettings } from '../gateway-settings.ts';
import { atOnce, type Slices } from '../routes/slices.ts';
import { Ambiguities } from './ambiguities.ts';
import { ineffectiveScopeErrors } from './ineffective-scopes.ts';
import { lostGuardErrors } from './lost-guards.ts';
import { nameErrors } from './name-errors.ts';
import { routeErrors } from './route-errors.ts';
import { schemaErrors } from './schema-errors.ts';
import { asSettings } from './settings-schema.ts';

export interface CheckOptions {
  /** Registered services. If given, a service name that is probably a typo is an error. */
  readonly services?: readonly string[];
  /** Whether the configuration is live in the store. Gateways must keep serving it, even if it loses a guard. */
  readonly isStored?: boolean;
}

/** Returns all errors in a configuration. */
export function findSettingsErrors(value: unknown, options: CheckOptions = {}): readonly SettingsIssue[] {
  return atOnce(validationSteps(value, options));
}

function* validationSteps(value: unknown, options: CheckOptions): Slices<readonly SettingsIssue[]> {
  let settings = asSettings(value);
  yield;
  const issues = settings === undefined ? schemaErrors(value) : [];
  settings ??= asSettings(withoutInvalidFields(withoutInvalidFields(value)));
  if (settings === undefined) return issues;
  const ambiguities = new Ambiguities(issues, value as object);
  const unknownNames = nameErrors(settings, value as object, {
    registered: options.services,
    ambiguities,
  });
  yield;
  const errors = [...issues, ...unknownNames, ...(yield* routeErrors(settings, ambiguities))];
  if (errors.length > 0 || options.isStored === true) return errors;
  return [...ineffectiveScopeErrors(settings), ...lostGuardErrors(settings)];
}

/**
 * Removes the fields that have schema errors. Call it twice: an object may lose a required field in the first pass,
 * and the second pass then removes that object.
 */
function withoutInvalidFields(value: unknown): unknown {
  return withoutFields(
    value,
    schemaErrors(value).map(({ path }) => path),
  );
}

/**
 * Copies a value without the fields at `paths`. Errors refer to list items by index, so items must not shift:
 * an invalid item removes its whole list, except that an invalid route is replaced by an empty one.
 */
function withoutFields(value: unknown, paths: readonly FieldPath[], at: FieldPath = []): unknown {
  const isLeftOut = (path: FieldPath): boolean =>
    paths.some((each) => each.length === path.length && each.every((step, depth) => step === path[depth]));
  if (Array.isArray(value))
    return value.flatMap((item, position) => {
      if (!isLeftOut([...at, position])) return [withoutFields(item, paths, [...at, position])];
      return at[0] === 'routes' ? [{}] : [];
    });
  if (!isObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value)
      .filter(([name, field]) => {
        const path = [...at, name];
        const items = Array.isArray(field) ? field.map((_, position) => [...path, position]) : [];
        return !isLeftOut(path) && !(at.length > 0 && items.some(isLeftOut));
      })
      .map(([name, field]) => [name, withoutFields(field, paths, [...at, name])]),
  );
}

/**
 * Validates a value as a configuration, and returns it.
 *
 * @param source - name of the file or other source of the configuration
 * @throws SettingsError with all errors
 */
export function checkSettings(value: unknown, source: string, options: CheckOptions = {}): GatewaySettings {
  return atOnce(checkSteps(value, source, options));
}

/** Like `checkSettings`, but yields between steps, so that `inSlices` can serve requests in between. */
export function* checkSteps(
  value: unknown,
  source: string,
  options: CheckOptions = {},
): Slices<GatewaySettings> {
  const issues = yield* validationSteps(value, options);
  if (issues.length > 0) throw new SettingsError(source, issues);
  return value as GatewaySettings;
}
