/** Creates the error for a wrong argument. As with `fetch`, it is a `TypeError`. */
export function wrongOption(message: string, advice: string): TypeError {
  return new TypeError(`${message}${message.endsWith('?') ? '' : '.'} ${advice}`);
}
