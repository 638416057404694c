// `pawl completion` prints a shell's completion script, which then calls `pawl _complete`.
// (P1) Completion waits only briefly and never prints errors. If the server doesn't respond, there are no suggestions.

import { Argument, type Command, type Option } from "commander";
import { PawlError } from "../../base/errors.ts";
import { limits } from "../../limits.ts";
import type { Context, GlobalOptions } from "../context.ts";
import { globalOptionsOf } from "../parser/help.ts";
import { subcommand, withGroup } from "../parser/rewrite-args.ts";

/** A marker that tells the shell to use its own file name completion. */
const FILES = ":files";

/** Bash treats : and = in a job id as word breaks. So the script suggests only the part after the last : or = that was typed. */
const bash = `_pawl() {
  local -a words
  read -ra words <<< "\${COMP_LINE:0:COMP_POINT}"
  [[ "\${COMP_LINE:0:COMP_POINT}" == *[[:space:]] ]] && words+=("")
  local last="\${words[-1]}"
  mapfile -t COMPREPLY < <(pawl _complete -- "\${words[@]:1}" 2> /dev/null)
  if [[ "\${COMPREPLY[0]}" == "${FILES}" ]]; then
    COMPREPLY=()
    compopt -o default
  else
    COMPREPLY=("\${COMPREPLY[@]#"\${last%"\${last##*[:=]}"}"}")
  fi
}
complete -F _pawl pawl`;

const zsh = `#compdef pawl
_pawl() {
  local -a found
  found=("\${(@f)$(pawl _complete -- "\${(@)words[2,CURRENT]}" 2> /dev/null)}")
  if [[ "$found[1]" == "${FILES}" ]]; then _files; else compadd -a found; fi
}
if [[ "$funcstack[1]" == "_pawl" ]]; then _pawl "$@"; else compdef _pawl pawl; fi`;

const fish = `function __pawl_complete
  set -l words (commandline -opc) (commandline -ct)
  set -l found (pawl _complete -- $words[2..-1] 2> /dev/null)
  if test "$found[1]" = "${FILES}"
    __fish_complete_path (commandline -ct)
  else
    printf '%s\\n' $found
  end
end
complete -c pawl -f -a '(__pawl_complete)'`;

const scripts: Readonly<Record<string, string>> = { bash, zsh, fish };

const howTo = `
Run this once, or add it to your shell's startup file:
  bash  source <(pawl completion bash)        ~/.bashrc
  zsh   source <(pawl completion zsh)         ~/.zshrc, after compinit
  fish  pawl completion fish | source         ~/.config/fish/config.fish`;

export function addCompletion(root: Command, context: Context): void {
  root
    .command("completion")
    .addArgument(new Argument("<shell>").choices(Object.keys(scripts)))
    .description("print the completion script for a shell")
    .addHelpText("after", howTo)
    .action((shell: string) => context.out.line(scripts[shell]));
  root
    .command("_complete", { hidden: true })
    .argument("[words...]")
    .action(async (words: readonly string[]) => {
      const { words: found, kind } = nextWords(root, words);
      const jobs = kind === "job" ? await fetchJobIds(words, context) : [];
      const all = kind === "file" ? [FILES] : [...found, ...filterByPrefix(jobs, words.at(-1) ?? "")];
      for (const word of all) context.out.line(word);
    });
}

async function fetchJobIds(words: readonly string[], context: Context): Promise<readonly string[]> {
  const { system } = context.io;
  const timeout = new AbortController();
  const timer = system.after(limits.completionMs, () => timeout.abort());
  const prefix = words.at(-1) ?? "";
  const path = `/api/v1/jobs?consistency=stale&limit=${limits.pageMax}${prefix && `&prefix=${encodeURIComponent(prefix)}`}`;
  try {
    const { request } = context.connect(connectionIn(words));
    const { text } = await request({ method: "GET", path, signal: timeout.signal });
    return (JSON.parse(text) as { readonly job_id: string }[]).map((job) => job.job_id);
  } catch (error) {
    if (error instanceof PawlError) return [];
    throw error;
  } finally {
    timer.cancel();
  }
}

function connectionIn(words: readonly string[]): GlobalOptions {
  const valueOf = (name: string): string | undefined => {
    const at = words.indexOf(name);
    return at < 0 ? words.find((word) => word.startsWith(`${name}=`))?.slice(name.length + 1) : words[at + 1];
  };
  return { server: valueOf("--server"), tokenFile: valueOf("--token-file"), caFile: valueOf("--ca-file") };
}

// Computes shell completions for a partial command line.

export type Completions = {
  readonly words: readonly string[];
  /** Set if job names or file names should be offered too. */
  readonly kind?: "job" | "file" | undefined;
};

const fileOptions: ReadonlySet<string> = new Set(["file", "folder"]);

/** `typed` holds the words after the program name. The last word is incomplete and may be empty. */
export function nextWords(root: Command, typed: readonly string[]): Completions {
  const last = typed.at(-1) ?? "";
  let command = root;
  let operands = 0;
  let pendingOption: Option | undefined;
  for (const word of withGroup(
    typed.slice(0, -1),
    root.commands.map((each) => each.name()),
  ).words) {
    if (word === "--") return { words: [], kind: "file" };
    if (pendingOption !== undefined) pendingOption = undefined;
    else if (word.startsWith("-")) pendingOption = valueOf(command, word);
    else {
      const inner: Command | undefined = operands === 0 ? subcommand(command, word) : undefined;
      if (inner === undefined) operands++;
      command = inner ?? command;
    }
  }
  if (pendingOption !== undefined) return completeValue(pendingOption);
  if (last.startsWith("-"))
    return {
      words: filterByPrefix(
        optionsOf(command).map(({ long }) => long ?? ""),
        last,
      ),
    };
  const names =
    operands === 0
      ? command
          .createHelp()
          .visibleCommands(command)
          .map((each) => each.name())
      : [];
  const all = command.registeredArguments;
  const argument = all[operands] ?? all.find(({ variadic }) => variadic);
  const kind = argument?.name() === "job" ? "job" : argument?.name() === "file" ? "file" : undefined;
  return { words: filterByPrefix([...names, ...(argument?.argChoices ?? [])], last), kind };
}

function optionsOf(command: Command): readonly Option[] {
  return [...command.options, ...globalOptionsOf(command)];
}

function valueOf(command: Command, word: string): Option | undefined {
  const option = optionsOf(command).find(({ long, short }) => word === long || word === short);
  return option?.required === true ? option : undefined;
}

function completeValue({ flags, argChoices }: Option): Completions {
  const value = /<([\w-]+)/.exec(flags)?.[1] ?? "";
  return { words: argChoices ?? [], kind: value === "job" ? "job" : fileOptions.has(value) ? "file" : undefined };
}

export function filterByPrefix(words: readonly string[], prefix: string): readonly string[] {
  return words.filter((word) => word.startsWith(prefix));
}
