import type { Command, Option } from 'commander';
import { readYesNo } from '../../src/lib/text/read-yes-no.ts';
import { context } from '../context.ts';

/** Unsets a boolean flag's environment variable if its value is false, because Commander treats any value as true. */
export function dropFalseVariable(command: Command, option: Option): void {
  const name = option.envVar;
  if (name === undefined || !option.isBoolean()) return;
  const text = context().env[name] || 'no';
  const isOn = readYesNo(text);
  if (isOn === false) Reflect.deleteProperty(context().env, name);
  if (isOn === undefined) command.error(`error: ${name} must be true or false, not ${JSON.stringify(text)}`);
}
