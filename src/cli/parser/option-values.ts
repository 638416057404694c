// Refuses option values that would make a command do something else than was typed: a value that replaces an earlier one, and an empty
// filter, as from an unset shell variable.

import type { Command, Option } from "commander";
import { PawlError } from "../../base/errors.ts";

const nonEmpty = new WeakSet<Option>();

export function neverEmpty(option: Option): Option {
  nonEmpty.add(option);
  return option;
}

/** Watches the options of the command and of its parents. Call it before they are parsed. */
export function checkOptionValues(command: Command): void {
  for (const option of command.options.filter(({ required }) => required)) {
    // An option with a parser of its own collects its values.
    const takesOne = !option.variadic && (option.parseArg === undefined || option.argChoices !== undefined);
    let first: string | undefined;
    command.on(`option:${option.name()}`, (value: string) => {
      if (value.trim() === "" && nonEmpty.has(option))
        throw new PawlError("invalid", `${option.long} is empty; give it a value, or leave it out`);
      first ??= value;
      if (takesOne && value !== first) throw new PawlError("invalid", `${option.long}: give it only once`);
    });
  }
  if (command.parent !== null) checkOptionValues(command.parent);
}
