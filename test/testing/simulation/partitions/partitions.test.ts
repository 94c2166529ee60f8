import { expect, test } from 'vitest';
import { checkProperty, CHECKS } from './check-property.ts';

for (const check of CHECKS) {
  test(check.name, async ({ annotate }) => {
    const { cases, observed, failure } = checkProperty(check, process.env);
    if (failure !== undefined) throw new Error(failure);
    // A few cases may observe nothing, but a whole run that does has checked nothing.
    if (cases >= 20) expect(observed).toBeGreaterThan(0);
    await annotate(`${cases} cases, ${observed} ${check.observations}`);
  });
}
