import * as fc from 'fast-check';

const character = fc.constantFrom('x', 'ä', 'ж', '€', '😀', '\0', 'e\u0301', '\ufeff', '\ufeff');
/** Lengths just below those at which an encoder or a decoder changes its method. */
const length = fc.constantFrom(0, 10, 27, 56, 250).chain((least) => fc.nat(8).map((more) => least + more));

/** Well-formed texts, many of which begin with byte order marks. */
export const awkwardTexts: fc.Arbitrary<string> = fc
  .tuple(fc.array(character, { maxLength: 3 }), length)
  .map(([start, filled]) => start.join('') + 'x'.repeat(filled));
