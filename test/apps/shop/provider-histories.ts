/** A model of a payment provider: what it reports about an order, and the balances that it keeps itself. */

import * as fc from 'fast-check';

export interface Report {
  readonly of: 'payment' | 'refund';
  readonly reference: string;
  readonly amountMinor: number;
  readonly state: 'authorised' | 'captured' | 'voided' | 'pending' | 'done' | 'failed';
  readonly authorisation?: string;
  /** Units that came back with a refund. */
  readonly units?: number;
  readonly dispute?: boolean;
  /** The time of the event. */
  readonly second?: number;
}

export interface Balances {
  /** What the provider holds for the shop. */
  heldMinor: number;
  /** What it can still capture. */
  openMinor: number;
  /** What it has captured, and not taken back. */
  capturedMinor: number;
  returnedUnits: number;
  /** Whether a refund has failed that was neither a dispute nor only a return. */
  hasFailedGoodwill: boolean;
}

/** Each order is for ten units. */
export const UNIT_MINOR = 10;
export const TOTAL_MINOR = 100;

const pick = fc.constantFrom;

const payment = fc.record({
  amountMinor: pick(40, 60, TOTAL_MINOR),
  raiseMinor: pick(0, 0, 5),
  hasCaptureIds: fc.boolean(),
  isVoided: fc.boolean(),
  captures: fc.array(
    fc.record({
      isHalf: fc.boolean(),
      later: pick<readonly Report['state'][]>([], [], [], ['failed'], ['failed', 'captured']),
    }),
    {
      maxLength: 2,
    },
  ),
  refunds: fc.array(
    fc.record({
      amountMinor: pick(10, 30, TOTAL_MINOR),
      units: pick(0, 0, 1),
      dispute: pick(false, false, true),
      states: pick<readonly Report['state'][]>(
        ['pending'],
        ['done'],
        ['pending', 'done'],
        ['failed'],
        ['pending', 'failed'],
        ['pending', 'done', 'failed'],
        ['pending', 'failed', 'done'],
      ),
    }),
    { maxLength: 3 },
  ),
});

type Payment = typeof payment extends fc.Arbitrary<infer Value> ? Value : never;

/** Generates the reports about one order, in the order of their events. Units come back only from a shipped order. */
export function providerHistories(
  isShipped: boolean,
): fc.Arbitrary<{ readonly reports: readonly Report[]; readonly balances: Balances }> {
  return fc.array(payment, { minLength: 1, maxLength: 3 }).map((payments) => {
    const balances = {
      heldMinor: 0,
      openMinor: 0,
      capturedMinor: 0,
      returnedUnits: 0,
      hasFailedGoodwill: false,
    };
    const reports = payments.flatMap((each, at) => provide(`p${at}`, each, isShipped, balances));
    return { reports: reports.map((report, second) => ({ ...report, second })), balances };
  });
}

function provide(id: string, paid: Payment, isShipped: boolean, balances: Balances): readonly Report[] {
  const { amountMinor, raiseMinor, hasCaptureIds, isVoided, captures, refunds } = paid;
  let openMinor = amountMinor + raiseMinor;
  let heldMinor = 0;
  const authorisation = { of: 'payment', reference: id, amountMinor, state: 'authorised' } as const;
  const reports: Report[] = [authorisation, { ...authorisation, amountMinor: openMinor }];
  const changes: Report[] = [];
  for (const [part, { isHalf, later }] of captures.slice(0, hasCaptureIds ? 2 : 1).entries()) {
    const partMinor = isHalf ? Math.floor(openMinor / 2) : openMinor;
    const names = hasCaptureIds ? { reference: `${id}c${part}`, authorisation: id } : {};
    const capture: Report = { ...authorisation, ...names, amountMinor: partMinor, state: 'captured' };
    reports.push(capture);
    heldMinor += partMinor;
    openMinor = hasCaptureIds ? openMinor - partMinor : 0;
    changes.push(...later.map((state) => ({ ...capture, state })));
    if (later.at(-1) === 'failed') balances.heldMinor -= partMinor;
    else balances.capturedMinor += partMinor;
  }
  if (isVoided) reports.push({ ...authorisation, state: 'voided' });
  else balances.openMinor += openMinor;
  for (const [part, refund] of refunds.entries()) {
    // A bank takes back the disputed amount, whatever is left.
    const { dispute } = refund;
    const refundMinor = dispute ? refund.amountMinor : Math.max(0, Math.min(refund.amountMinor, heldMinor));
    const units = isShipped && !dispute && refundMinor >= UNIT_MINOR ? refund.units : 0;
    // Only one of a refund's reports knows of the returned units.
    for (const [at, state] of refund.states.entries()) {
      const known = at === part % refund.states.length ? units : 0;
      reports.push({
        of: 'refund',
        reference: `${id}r${part}`,
        amountMinor: refundMinor,
        state,
        units: known,
        dispute,
      });
    }
    if (refund.states.at(-1) !== 'failed') heldMinor -= refundMinor;
    else balances.hasFailedGoodwill ||= !dispute && (units === 0 || refundMinor > units * UNIT_MINOR);
    balances.returnedUnits += units;
  }
  balances.heldMinor += heldMinor;
  return [...reports, ...changes];
}
