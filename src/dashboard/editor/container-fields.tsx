// The job form's container fields. Mounts are only editable in the JSON view.

import { isObject, typeable } from "../../base/values.ts";
import { textIn, formatEnv, parseEnv, withResource, containerArgs, shellSplit, type Fields } from "./draft.ts";
import { NumberField, Text, useFieldText, type Change } from "./text-field.tsx";
import { MultilineField } from "./multiline-field.tsx";

type ContainerProps = { readonly fields: Fields; readonly change: Change };

export function Container({ fields, change }: ContainerProps) {
  const payload = isObject(fields["payload"]) ? fields["payload"] : {};
  const put = (name: string, value: unknown): void => {
    const { [name]: _, ...others } = payload;
    change({ payload: value === undefined ? others : { ...others, [name]: value } });
  };
  const resource = (name: string): unknown => (isObject(fields["resources"]) ? fields["resources"][name] : undefined) ?? payload[name];
  const optional = (name: string) => ({
    field: `payload.${name}`,
    value: textIn(payload, name),
    set: (text: string) => put(name, text.trim() === "" ? undefined : text),
  });
  const variables = formatEnv(payload);
  const entrypoint = Array.isArray(payload["entrypoint"]) ? payload["entrypoint"].map(String) : [];
  const putWords =
    (name: string) =>
    (words: readonly string[]): void =>
      put(name, words.length === 0 ? undefined : words);
  return (
    <>
      <Command isEntrypoint words={entrypoint} set={putWords("entrypoint")} />
      <Command words={containerArgs(payload)} set={putWords("command")} />
      <Text label="Working directory" hint="the image's default" {...optional("cwd")} />
      <Text label="User" hint="the image's default" {...optional("user")} />
      <Text label="Pod template" hint="only on Kubernetes" {...optional("template")} />
      {variables === undefined ? null : (
        <MultilineField
          label="Environment variables"
          field="payload.env"
          hint="MODE=fast"
          told={variables}
          read={parseEnv}
          set={(env) => put("env", Object.keys(env).length === 0 ? undefined : env)}
          odd="Enter one per line, like MODE=fast"
        />
      )}
      <NumberField
        label="Memory (MiB)"
        field="payload.memory_mb"
        hint="any"
        value={resource("memory_mb")}
        set={(mib) => change(withResource(fields, "memory_mb", mib))}
      />
      <NumberField
        label="CPUs"
        field="payload.cpu"
        hint="any"
        value={resource("cpu")}
        set={(cpu) => change(withResource(fields, "cpu", cpu))}
        hasParts
      />
      <Text
        label="Registry secret"
        field="payload.registry"
        hint="none"
        value={textIn(payload["registry"], "$secret")}
        set={(name) => put("registry", name.trim() === "" ? undefined : { $secret: name.trim() })}
        note="The name of a secret that contains user:password"
      />
    </>
  );
}

type CommandProps = { readonly words: readonly string[]; readonly set: (words: readonly string[]) => void };

/** A command line field. It splits the text into arguments itself, because the container runs them without a shell. */
function Command({ words, set, isEntrypoint = false }: CommandProps & { readonly isEntrypoint?: boolean }) {
  const formatted = typeable(words);
  const [text, setText] = useFieldText(formatted, String, (typed) => {
    const parsed = shellSplit(typed);
    return parsed === undefined ? undefined : typeable(parsed);
  });
  const put = (typed: string): void => {
    setText(typed);
    const parsed = shellSplit(typed);
    if (parsed !== undefined) set(parsed);
  };
  return (
    <Text
      label={isEntrypoint ? "Entrypoint" : "Command"}
      field={isEntrypoint ? "payload.entrypoint" : "payload.command"}
      hint="the image's default"
      value={text}
      set={put}
      odd={shellSplit(text) === undefined ? "A quotation mark is missing" : undefined}
      note={isEntrypoint ? "Also replaces the image's default command" : "For pipes and variables: sh -c '...'"}
    />
  );
}
