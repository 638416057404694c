// The job form's fields for retries, timeouts, overlap, limits, placement and labels.

import { useState } from "preact/hooks";
import { option } from "../ui/filter.tsx";
import { isObject } from "../../base/values.ts";
import { toIsoDuration, formatLabels, parseLabels, textIn, type Fields } from "./draft.ts";
import { formatIsoDuration } from "../../descriptions/humanize.ts";
import { Codes } from "./exit-code-fields.tsx";
import { Field, Fold, NumberField, Text, useFieldText, type Change, type TextProps } from "./text-field.tsx";

type PolicyProps = { readonly fields: Fields; readonly change: Change };

const OVERLAPS = { skip: "skip the new run", queue: "queue the new run", cancel_running: "cancel the previous run", allow: "run both" };

export function RetryFields({ fields, change }: PolicyProps) {
  const retry = isObject(fields["retry"]) ? fields["retry"] : {};
  const bound = (field: string) => ({ field, value: textIn(fields, field), set: (iso?: string) => change({ [field]: iso }) });
  const setRetry = (name: string, value: unknown): void => {
    const { [name]: _, ...others } = retry;
    const all = value === undefined ? others : { ...others, [name]: value };
    change({ retry: Object.keys(all).length === 0 ? undefined : all });
  };
  return (
    <Fold title="Retries and timeouts">
      <div class="fields">
        <NumberField
          label="Attempts"
          hint="3"
          field="retry.max_attempts"
          value={retry["max_attempts"]}
          set={(attempts) => setRetry("max_attempts", attempts)}
        />
        <DurationField
          label="First retry after"
          hint="1s"
          field="retry.initial_delay"
          value={textIn(retry, "initial_delay")}
          set={(iso) => setRetry("initial_delay", iso)}
        />
        <DurationField label="Timeout per attempt" hint="1h" {...bound("timeout")} />
        {fields["alert"] === undefined && (
          <DurationField
            label="Expires after"
            hint="never"
            note="No attempt starts later than this after the run is due"
            {...bound("expires")}
          />
        )}
        <DurationField label="Heartbeat timeout" hint="none" {...bound("heartbeat_timeout")} />
        <Choice
          label="If it is still running when due"
          field="overlap"
          value={textIn(fields, "overlap") || (fields["depends_on"] ? "queue" : textIn(fields["schedule"], "before") ? "allow" : "skip")}
          words={OVERLAPS}
          set={(overlap) => change({ overlap })}
        />
        <Choice
          label="If the outcome is unknown"
          value={textIn(fields, "delivery") || "at_least_once"}
          words={{ at_least_once: "run it again", at_most_once: "never run it twice" }}
          set={(delivery) => change({ delivery })}
        />
        <Choice
          label="After a timeout"
          field="give_up_on_timeout"
          value={fields["give_up_on_timeout"] === true ? "final" : ""}
          words={{ "": "retry", final: "give up" }}
          set={(word) => change({ give_up_on_timeout: word === "" ? undefined : true })}
        />
        {fields["job_type"] === "http" && <DurationField label="Wait for an unreachable target" hint="no" {...bound("wait_for_target")} />}
        <Codes fields={fields} change={change} />
        <DurationField label="Keep output for" hint="as long as there is room" {...bound("keep_output")} />
      </div>
    </Fold>
  );
}

export function PlacementFields({ fields, change }: PolicyProps) {
  const isAtBoot = isObject(fields["schedule"]) && fields["schedule"]["at_boot"] === true;
  const bound = (field: string) => ({
    field,
    value: textIn(fields, field),
    set: (typed: string) => change({ [field]: typed.trim() || undefined }),
  });
  return (
    <Fold title="Limits and placement">
      <div class="fields">
        <NumberField
          label="Concurrency limit"
          hint="1"
          field="max_concurrent"
          value={fields["max_concurrent"]}
          set={(max) => change({ max_concurrent: max })}
        />
        <Text label="Concurrency key" note="Jobs with the same key share the limit" hint="customer-7" {...bound("concurrency_key")} />
        <Text label="Rate limit" note="Starts per period with this key, like 100/1m" hint="no limit" {...bound("rate")} />
        <NumberField label="Burst" hint="0" field="burst" value={fields["burst"]} set={(burst) => change({ burst })} />
        <Text label="Queue" hint="the namespace's queue" {...bound("queue")} />
        <Tags fields={fields} change={change} />
        <Choice
          label="Runs on"
          field="every_node"
          value={isAtBoot || fields["every_node"] === true ? "every" : ""}
          words={{ ...(!isAtBoot && { "": "one matching node" }), every: "every matching node" }}
          set={(every) => change({ every_node: every === "" ? undefined : true })}
        />
        <Choice
          label="Result"
          value={fields["keep_result"] === true ? "kept" : ""}
          words={{ "": "don't keep", kept: "keep for dependent jobs" }}
          set={(kept) => change({ keep_result: kept !== "" })}
        />
      </div>
    </Fold>
  );
}

function Tags({ fields, change }: PolicyProps) {
  const placement = isObject(fields["placement"]) ? fields["placement"] : {};
  const tags = Array.isArray(placement["tags"]) ? placement["tags"].join(", ") : "";
  const [text, setText] = useState(tags);
  const put = (typed: string): void => {
    setText(typed);
    const words = typed
      .split(",")
      .map((word) => word.trim())
      .filter((word) => word !== "");
    const isNone = words.length === 0 && placement["mode"] === undefined;
    change({ placement: isNone ? undefined : { ...placement, tags: words } });
  };
  return <Text label="Node tags" field="placement.tags" hint="any node" value={text} set={put} />;
}

type DurationProps = Pick<TextProps, "label" | "hint" | "value" | "field" | "note"> & {
  readonly set: (iso: string | undefined) => void;
  readonly format?: (iso: string) => string;
};

/** Accepts durations like "1h 30m" and stores them in ISO 8601 format. */
export function DurationField({ value, set, format = formatIsoDuration, ...others }: DurationProps) {
  const [text, setText] = useFieldText(value === "" ? undefined : value, format, toIsoDuration);
  const put = (typed: string): void => {
    setText(typed);
    if (typed.trim() === "") set(undefined);
    else if (toIsoDuration(typed) !== undefined) set(toIsoDuration(typed));
  };
  const isInvalid = text.trim() !== "" && toIsoDuration(text) === undefined;
  return <Text {...others} value={text} set={put} odd={isInvalid ? "Enter a duration, like 10m or 1h 30m" : undefined} />;
}

type ChoiceProps = Pick<TextProps, "label" | "value" | "field" | "set"> & { readonly words: Readonly<Record<string, string>> };

export function Choice({ value, words, set, ...others }: ChoiceProps) {
  const control = (attributes: object) => (
    <select {...attributes} value={value} onInput={(event) => set(event.currentTarget.value)}>
      {Object.entries(words).map(option)}
    </select>
  );
  return <Field {...others} control={control} />;
}

export function Labels({ fields, change }: PolicyProps) {
  const [text, setText] = useState(formatLabels(fields["labels"]));
  const put = (typed: string): void => {
    setText(typed);
    const labels = parseLabels(typed);
    if (labels !== undefined) change({ labels: Object.keys(labels).length === 0 && fields["labels"] === undefined ? undefined : labels });
  };
  const error = parseLabels(text) === undefined ? "Enter labels like team=billing" : undefined;
  return <Text label="Labels" field="labels" hint="team=billing, tier=1" value={text} set={put} odd={error} />;
}
