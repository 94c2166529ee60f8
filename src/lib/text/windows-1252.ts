/**
 * Windows-1252 characters for the bytes 0x80 to 0x9f; every other byte equals its Unicode code point. The table is
 * needed because `TextDecoder` in Node 20 decodes these bytes as control characters, and so loses the euro sign.
 */
const MIDDLE = '€\u0081‚ƒ„…†‡ˆ‰Š‹Œ\u008dŽ\u008f\u0090‘’“”•–—˜™š›œ\u009džŸ';

/** Decodes bytes in Windows-1252, the Western European code page. */
export function decodeWindows1252(bytes: Uint8Array): string {
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
  return text.replaceAll(
    /[\u0080-\u009f]/g,
    (character) => MIDDLE[character.charCodeAt(0) - 0x80] ?? character,
  );
}

/** Encodes text in Windows-1252. If a character cannot be encoded, returns the first such character instead. */
export function encodeWindows1252(text: string): Uint8Array | { readonly lacks: string } {
  const codes = text.replaceAll(/[^\p{ASCII}\u00a0-\u00ff]/gu, (character) => {
    const at = MIDDLE.indexOf(character);
    return at === -1 ? character : String.fromCharCode(0x80 + at);
  });
  const [lacks] = /[\u0100-\u{10ffff}]/u.exec(codes) ?? [];
  return lacks === undefined ? Buffer.from(codes, 'latin1') : { lacks };
}
