import { type DefinedWorkflow, defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import { field } from '../../../src/core/machine/framework/field.ts';

type Taking<Input> = DefinedWorkflow<{
  input: Input;
  sent: Input;
  result: unknown;
  returned: unknown;
  signals: object;
  sentSignals: object;
}>;

/** Cents that each of an order's two parcels costs. */
export const POSTAGE = 7;
export const PARCEL: Taking<{ order: number }> = defineWorkflow('parcel', {
  input: { order: field.integer() },
});
export const ORDER: Taking<{ order: number; cents: number; isDeclined: boolean }> = defineWorkflow('order', {
  input: { order: field.integer(), cents: field.integer(), isDeclined: field.boolean() },
});
