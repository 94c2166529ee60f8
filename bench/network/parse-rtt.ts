/** Timers have a resolution of 1 ms, and each direction takes half of the round trip. */
const RTT_MS_MIN = 2;

/** Parses `--rtt`, where 0 means no proxy. Exits with status 2 unless the proxy can provide that round trip. */
export function parseRtt(text: string): number {
  const rttMs = Number(text);
  if (/^\d+$/.test(text) && (rttMs === 0 || rttMs >= RTT_MS_MIN)) return rttMs;
  console.error(`--rtt must be 0, or a whole number of milliseconds from ${RTT_MS_MIN}`);
  process.exit(2);
}
