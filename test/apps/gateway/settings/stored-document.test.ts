import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readSettings } from '../../../../src/apps/gateway/settings/reading/read-settings.ts';
import { settingsIn } from '../../../../src/routing/stored-document.ts';

const flag = fc.option(fc.boolean(), { nil: undefined });

test('a stored document loads with any value of a removed field, and a file with the one that always holds', async () => {
  await fc.assert(
    fc.property(flag, flag, (sharedKey, hideKeys) => {
      const document = JSON.stringify({ sharedKey, policies: { known: { auth: 'key', hideKeys } } });
      const settings = { policies: { known: { auth: 'key' } } };
      const read = () => readSettings(document, { file: 'gateway.json' });
      expect(settingsIn({ document })).toStrictEqual(settings);
      if (sharedKey === true || hideKeys === false) expect(read).toThrow(/sharedKey|hideKeys/);
      else expect(read()).toStrictEqual(settings);
    }),
  );
});
