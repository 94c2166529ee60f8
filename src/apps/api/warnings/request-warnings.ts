/** Reports the parts of a request that are accepted, although they probably do not do what their sender means. */

import type { IncomingMessage } from 'node:http';
import type { TProperties } from 'typebox';
import { ERRORS_MAX, invalidFieldsProblem } from '../../shared/input-validator.ts';
import type { FieldError } from '../../shared/problem.ts';
import type { ApiLimits } from '../api-limits.ts';
import { optionalText } from '../field-schemas.ts';

export interface RequestWarning extends FieldError {
  /** Name of the definition whose schema it concerns. */
  readonly subject: string;
  /** Set if strict handling only reports it too, because released versions accept such a request. */
  readonly isTolerated?: true;
}

/** Maximum length of an encoded pointer in a header or a log line. */
const POINTER_LENGTH_MAX = 120;

export const WARNING_HEADER = 'kvorum-warning';
export const PREFER_HEADER: TProperties = {
  prefer: optionalText('With handling=strict, an unknown field or a value of the wrong kind gets 400'),
};

/**
 * Returns the warnings, unless the request has `Prefer: handling=strict` (RFC 7240, section 4.4).
 *
 * @throws Problem `invalid`
 */
export function refuseIfStrict(
  { headers }: IncomingMessage,
  warnings: readonly RequestWarning[],
): readonly RequestWarning[] {
  const refused = warnings.filter(({ isTolerated }) => !isTolerated);
  if (refused.length === 0) return warnings;
  const [, handling] = /(?:^|,)\s*handling\s*=\s*"?([\w-]+)/i.exec(String(headers['prefer'])) ?? [];
  if (handling?.toLowerCase() !== 'strict') return warnings;
  throw invalidFieldsProblem(refused.slice(0, ERRORS_MAX).map(({ subject: _, ...error }) => error));
}

/** The warnings of one server. */
export class WarningLog {
  readonly #limits: ApiLimits;
  readonly #logged = new Set<string>();

  constructor(limits: ApiLimits) {
    this.#limits = limits;
  }

  /** Logs those of a request's warnings that are new. Returns its header, a list of strings (RFC 9651). */
  report(warnings: readonly RequestWarning[]): string {
    const texts = warnings.slice(0, this.#limits.warningsMax).map(({ subject, pointer, detail }) => {
      const text = `${encodePointer(pointer)} ${detail}`;
      this.#log(`in a request for ${JSON.stringify(subject)}, ${text.replaceAll(/\/\d+(?=[/ ])/g, '/*')}`);
      return text;
    });
    if (warnings.length > texts.length) texts.push('and more');
    return texts.map((text) => JSON.stringify(text)).join(', ');
  }

  #log(message: string): void {
    const { loggedWarningsMax } = this.#limits;
    if (this.#logged.has(message) || this.#logged.size >= loggedWarningsMax) return;
    const isLast = this.#logged.add(message).size === loggedWarningsMax;
    process.emitWarning(isLast ? `${message}; no more are logged (loggedWarningsMax)` : message, {
      code: 'KVORUM_API_INPUT',
    });
  }
}

function encodePointer(pointer: string): string {
  const encoded = encodeURI(pointer.slice(0, POINTER_LENGTH_MAX + 1).toWellFormed());
  return encoded.length > POINTER_LENGTH_MAX ? `${encoded.slice(0, POINTER_LENGTH_MAX)}...` : encoded;
}
