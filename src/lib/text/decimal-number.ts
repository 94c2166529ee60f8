/** The decimal separator. */
export type DecimalSign = ',' | '.';

/** The digits of a non-negative number. The fraction has no trailing zeros. */
export interface DecimalNumber {
  readonly whole: string;
  readonly fraction: string;
}

/** Scientific notation, which applications use for some numbers: `1.25E+01` is 12.5. */
const EXPONENT = /^(\d)(?:[.,](\d+))?e([+-]?\d\d?)$/i;
const WHOLE = /^(\d+|\d{1,3}([.,'’\s])\d{3}(\2\d{3})*)$/;

/**
 * Parses a number with a decimal comma or point, with or without thousands separators. Returns an error message if the
 * text is not a number, or is ambiguous: in `1.234`, the point may separate thousands or decimals.
 *
 * @param decimal - the decimal separator, if known
 */
export function parseDecimal(text: string, decimal?: DecimalSign): DecimalNumber | string {
  if (/^[-−(]\s*[\d.,]/.test(text)) return 'must not be negative';
  const readings = decimal === undefined ? bothReadings(text) : undefined;
  if (readings !== undefined) return ambiguity(text, readings);
  const [, first, more = '', exponent] = EXPONENT.exec(text) ?? [];
  if (first !== undefined) return shift(first + more, 1 + Number(exponent));
  const at = fractionAt(text, decimal);
  const whole = text.slice(0, at);
  const fraction = text.slice(at + 1);
  const sign = text[at];
  const isNumber = (WHOLE.test(whole) || (whole === '' && fraction !== '')) && /^\d*$/.test(fraction);
  if (!isNumber || (sign !== undefined && whole.includes(sign)))
    return decimal === undefined
      ? 'is not a number'
      : `is not a number with the decimal separator ${decimal}`;
  return { whole: whole.replaceAll(/\D/g, ''), fraction: fraction.replace(/0+$/, '') };
}

/** Places the decimal separator after `wholeLength` digits. */
function shift(digits: string, wholeLength: number): DecimalNumber {
  const padded = '0'.repeat(Math.max(0, -wholeLength)) + digits.padEnd(wholeLength, '0');
  const at = Math.max(0, wholeLength);
  return { whole: padded.slice(0, at), fraction: padded.slice(at).replace(/0+$/, '') };
}

/** Returns both interpretations of an ambiguous text such as `1.234`. Returns undefined for any other text. */
export function bothReadings(text: string): readonly [whole: string, fraction: string] | undefined {
  if (!/^[1-9]\d{0,2}[.,]\d{3}$/.test(text)) return undefined;
  return [text.replace(/[.,]/, ''), text.replace(',', '.')];
}

function ambiguity(text: string, [whole, fraction]: readonly [string, string]): string {
  const [sign, other] = text.includes(',') ? [',', '.'] : ['.', ','];
  return `may mean ${whole} or ${fraction}; add --decimal ${other} for the first, or --decimal ${sign} for the second`;
}

/** Returns the position of the decimal separator, or the length of the text if it has none. */
function fractionAt(text: string, decimal: DecimalSign | undefined): number {
  const last = Math.max(text.lastIndexOf(','), text.lastIndexOf('.'));
  const sign = decimal ?? text[last];
  // A separator that occurs twice is a thousands separator.
  const at = sign === undefined ? -1 : text.lastIndexOf(sign);
  const isRepeated = decimal === undefined && sign !== undefined && text.indexOf(sign) !== at;
  return at === -1 || isRepeated ? text.length : at;
}
