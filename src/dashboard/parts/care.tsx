// Owns: the fields of a definition that say what becomes of a run that fails, takes long or is due while another one runs, and labels.

import { useState } from "preact/hooks";
import { isObject, isoOf, labelsIn, labelsOf, textIn } from "../editing.ts";
import type { Fields } from "../editing.ts";
import { isoWords } from "../words.ts";
import { Codes } from "./codes.tsx";
import { Field, Numeral, Text, useTyped } from "./field.tsx";
import type { Change } from "./field.tsx";
import { Section } from "./frame.tsx";

type CareProps = { readonly fields: Fields; readonly change: Change };

const OVERLAPS = {
  skip: "that run is skipped",
  queue: "that run waits",
  cancel_running: "the run before is asked to stop",
  allow: "both run",
};

export function Care({ fields, change }: CareProps) {
  const retry = isObject(fields["retry"]) ? fields["retry"] : {};
  const setRetry = (name: string, value: unknown): void => {
    const { [name]: _, ...others } = retry;
    const all = value === undefined ? others : { ...others, [name]: value };
    change({ retry: Object.keys(all).length === 0 ? undefined : all });
  };
  return (
    <Section title="If it fails, or takes long">
      <div class="fields">
        <Numeral
          label="Attempts"
          hint="3"
          field="retry.max_attempts"
          value={retry["max_attempts"]}
          set={(attempts) => setRetry("max_attempts", attempts)}
        />
        <Span
          label="Second attempt after"
          hint="1s"
          field="retry.initial_delay"
          value={textIn(retry, "initial_delay")}
          set={(iso) => setRetry("initial_delay", iso)}
        />
        <Span
          label="Time limit of an attempt"
          hint="1h"
          field="timeout"
          value={textIn(fields, "timeout")}
          set={(iso) => change({ timeout: iso })}
        />
        <Span
          label="Failed when silent for"
          field="heartbeat_timeout"
          hint="never"
          value={textIn(fields, "heartbeat_timeout")}
          set={(iso) => change({ heartbeat_timeout: iso })}
        />
        <Choice
          label="Due while it still runs"
          field="overlap"
          value={textIn(fields, "overlap") || (fields["depends_on"] === undefined ? "skip" : "queue")}
          words={OVERLAPS}
          set={(overlap) => change({ overlap })}
        />
        <Choice
          label="Nobody knows how it ended"
          value={textIn(fields, "delivery") || "at_least_once"}
          words={{ at_least_once: "start it again", at_most_once: "never start it twice" }}
          set={(delivery) => change({ delivery })}
        />
        <Codes fields={fields} change={change} />
        <Span
          label="Keep output for"
          field="keep_output"
          hint="as long as there is room"
          value={textIn(fields, "keep_output")}
          set={(iso) => change({ keep_output: iso })}
        />
        <Labels fields={fields} change={change} />
      </div>
    </Section>
  );
}

/** Beside what else it runs, and where. */
export function Sharing({ fields, change }: CareProps) {
  const isAtBoot = isObject(fields["schedule"]) && fields["schedule"]["at_boot"] === true;
  const text = (name: string) => (typed: string) => change({ [name]: typed.trim() === "" ? undefined : typed.trim() });
  return (
    <Section title="Beside others">
      <div class="fields">
        <Numeral
          label="Run at once, at most"
          hint="1"
          field="max_concurrent"
          value={fields["max_concurrent"]}
          set={(most) => change({ max_concurrent: most })}
        />
        <Text
          field="concurrency_key"
          label="Shares that limit with jobs of the key"
          hint="customer-7"
          value={textIn(fields, "concurrency_key")}
          set={text("concurrency_key")}
        />
        <Text label="Queue" field="queue" hint="that of its namespace" value={textIn(fields, "queue")} set={text("queue")} />
        <Tags fields={fields} change={change} />
        <Choice
          label="Runs on"
          field="every_node"
          value={isAtBoot || fields["every_node"] === true ? "every" : ""}
          words={{ ...(!isAtBoot && { "": "one matching node" }), every: "every matching node" }}
          set={(every) => change({ every_node: every === "" ? undefined : true })}
        />
        <Choice
          label="What it gives back"
          value={fields["keep_result"] === true ? "kept" : ""}
          words={{ "": "is not kept", kept: "is kept for jobs after it" }}
          set={(kept) => change({ keep_result: kept !== "" })}
        />
      </div>
    </Section>
  );
}

/** Tags are words; "a, b" while they are typed. */
function Tags({ fields, change }: CareProps) {
  const placement = isObject(fields["placement"]) ? fields["placement"] : {};
  const tags = Array.isArray(placement["tags"]) ? placement["tags"].join(", ") : "";
  const [text, type] = useState(tags);
  const put = (typed: string): void => {
    type(typed);
    const words = typed.split(",").map((word) => word.trim()).filter((word) => word !== "");
    const isNone = words.length === 0 && placement["mode"] === undefined;
    change({ placement: isNone ? undefined : { ...placement, tags: words } });
  };
  return <Text label="Only on nodes with the tags" field="placement.tags" hint="any node" value={text} set={put} />;
}

type SpanProps = {
  readonly label: string;
  readonly hint: string;
  readonly value: string;
  readonly set: (iso: string | undefined) => void;
  readonly field?: string;
  readonly note?: string;
};

/** A duration as people write it. */
export function Span({ value, set, ...others }: SpanProps) {
  const [text, type] = useTyped(value === "" ? undefined : value, isoWords, isoOf);
  const put = (typed: string): void => {
    type(typed);
    if (typed.trim() === "") set(undefined);
    else if (isoOf(typed) !== undefined) set(isoOf(typed));
  };
  const isOdd = text.trim() !== "" && isoOf(text) === undefined;
  return <Text {...others} value={text} set={put} odd={isOdd ? "Write it like 10m or 1h 30m" : undefined} />;
}

type ChoiceProps = {
  readonly label: string;
  readonly value: string;
  readonly field?: string;
  readonly words: Readonly<Record<string, string>>;
  readonly set: (value: string) => void;
};

export function Choice({ value, words, set, ...others }: ChoiceProps) {
  const control = (attributes: object) => (
    <select {...attributes} value={value} onInput={(event) => set(event.currentTarget.value)}>
      {Object.entries(words).map(([each, word]) => (
        <option key={each} value={each}>
          {word}
        </option>
      ))}
    </select>
  );
  return <Field {...others} control={control} />;
}

function Labels({ fields, change }: CareProps) {
  const [text, type] = useState(labelsIn(fields["labels"]));
  const put = (typed: string): void => {
    type(typed);
    const labels = labelsOf(typed);
    if (labels !== undefined) change({ labels: Object.keys(labels).length === 0 && fields["labels"] === undefined ? undefined : labels });
  };
  const odd = labelsOf(text) === undefined ? "Write them like team=billing" : undefined;
  return <Text label="Labels" field="labels" hint="team=billing, tier=1" value={text} set={put} odd={odd} />;
}
