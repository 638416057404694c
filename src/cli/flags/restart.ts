// The flags that say what a restart does with the old run's signals.

import { Option } from "commander";

/** It asks for the default. */
export function keepSignalsFlag(): Option {
  return new Option("--keep-signals").hideHelp();
}

export function dropSignalsFlag(): Option {
  return new Option("--no-keep-signals", "with --restart, drop the old run's unread signals");
}
