import { context } from '../context.ts';

/** Non-ASCII symbols that commands draw. If the locale is not UTF-8, such as `LANG=C`, ASCII characters replace them. */
export interface Signs {
  readonly ellipsis: string;
  readonly arrow: string;
  /** Microseconds. */
  readonly us: string;
  /** Bars of increasing height. */
  readonly bars: readonly string[];
}

const UNICODE: Signs = {
  ellipsis: '…',
  arrow: '→',
  us: 'µs',
  bars: ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'],
};

const PLAIN: Signs = {
  ellipsis: '...',
  arrow: '->',
  us: 'us',
  bars: ['_', '.', ':', '-', '=', '+', '*', '#'],
};

/** Returns the symbols that the terminal can display, according to the POSIX locale variables. */
export function signsFor(environment: NodeJS.ProcessEnv): Signs {
  const { LC_ALL, LC_CTYPE, LANG } = environment;
  const locale = [LC_ALL, LC_CTYPE, LANG].find((value) => value !== undefined && value !== '');
  return locale === undefined || /utf-?8/i.test(locale) ? UNICODE : PLAIN;
}

/** Returns the symbols for the running command. */
export function signs(): Signs {
  return signsFor(context().env);
}

/** ASCII replacements for the drawing characters other than bars. */
const ASCII_FALLBACKS: Readonly<Record<string, string>> = {
  '│': '|',
  '├': '|',
  '└': '`',
  '─': '-',
  '·': '.',
  '‖': '|',
  '≠': '!',
  '–': '-',
};

/** Replaces the symbols in a drawing with ASCII characters if the terminal cannot display them. */
export function withAsciiFallback(text: string, { bars }: Pick<Signs, 'bars'> = signs()): string {
  if (bars === UNICODE.bars) return text;
  return text.replaceAll(
    /[^ -~]/g,
    (sign) => ASCII_FALLBACKS[sign] ?? bars[UNICODE.bars.indexOf(sign)] ?? '?',
  );
}
