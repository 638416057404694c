// The Secrets page: lists secrets and who last changed them. Values can be set here, but never read.

import { useState } from "preact/hooks";
import { typeable } from "../../base/values.ts";
import { secretActions, trimSecret } from "../access/actions.ts";
import { secretName } from "../access/grants.ts";
import { askPages, change, fetchApi, Problem } from "../app/api.ts";
import { disabledReason, type Notice } from "../actions/run-action.ts";
import { ActionButton } from "../actions/buttons.tsx";
import { DataTable } from "../ui/data-table.tsx";
import { Command } from "../ui/copy-command.tsx";
import { Text } from "../editor/text-field.tsx";
import { Filter } from "../ui/filter.tsx";
import { Empty, Head, QueryStatus } from "../ui/page-layout.tsx";
import { CreateForm, type CreateProps } from "../access/user-token-forms.tsx";
import { State } from "../ui/status-badge.tsx";
import { Time } from "../ui/timestamp.tsx";
import { currentRoute, to } from "../app/router.ts";
import { rights } from "../app/session.ts";
import type { Secret } from "../app/types.ts";
import { count } from "../../descriptions/humanize.ts";
import { Checkbox, DialogButton } from "../ui/form-dialog.tsx";
import { useLoader } from "../app/use-query.ts";

const PAGE = 1000;
const COUNTED_MAX = 50_000;
const DEFAULT = "default";

export function Secrets() {
  const space = currentRoute.value.query.get("namespace") ?? "";
  const only = space === "" ? "" : `&namespace=${encodeURIComponent(space)}`;
  const path = `/secrets?limit=${PAGE}${only}`;
  const result = useLoader(path, (options) => askPages<Secret>(path, { ...options, most: COUNTED_MAX }));
  const { body: secrets } = result;
  const spaces = new Set(secrets?.map(({ namespace }) => namespace));
  const add = (
    <DialogButton label="Set a secret" look="first">
      {(close) => <AddSecret close={close} />}
    </DialogButton>
  );
  return (
    <>
      <Head small title="Secrets" actions={result.status === 403 ? undefined : add}>
        {secrets === undefined ? "Secrets" : headline(secrets, result.next !== undefined, space && ` in ${space}`)}
      </Head>
      {space === "" && spaces.size < 2 ? null : (
        <form class="filters" role="search" onSubmit={(event) => event.preventDefault()}>
          <Filter label="Namespace" name="namespace" value={space} words={[...spaces]} any="all" />
        </form>
      )}
      <QueryStatus asked={result} what="Secrets" />
      {secrets?.length === 0 ? <Empty>Jobs refer to passwords and keys by name, so responses and output never show them.</Empty> : null}
      {secrets === undefined || secrets.length === 0 ? null : <Table secrets={secrets.slice(0, PAGE)} />}
      {(secrets?.length ?? 0) <= PAGE ? null : <p class="more soft">Showing the first {PAGE}. Choose a namespace to narrow the list.</p>}
      <details class="commands">
        <summary>CLI commands</summary>
        <Command text={typeable(["pawl", "secret", "ls", ...(space === "" ? [] : ["--namespace", space])])} />
      </details>
    </>
  );
}

function headline(secrets: readonly Secret[], isMore: boolean, where: string) {
  const counted = (amount: number): string => `${isMore ? "At least " : ""}${count(amount, "secret")}${where}`;
  const lost = secrets.filter(({ readable }) => !readable).length;
  if (lost > 0)
    return (
      <>
        <b class="failed">{counted(lost)}</b> can't be decrypted.{" "}
        <span>
          The cluster key has changed since {lost === 1 ? "it was" : "they were"} set. Set {lost === 1 ? "it" : "them"} again.
        </span>
      </>
    );
  if (secrets.length === 0) return `No secrets${where} yet.`;
  return (
    <>
      {counted(secrets.length)}. <span>Nobody can view {secrets.length === 1 ? "its value" : "their values"}.</span>
    </>
  );
}

function Table({ secrets }: { readonly secrets: readonly Secret[] }) {
  return (
    <section>
      <DataTable
        class="stack secrets"
        ascending="Namespace"
        names={["State", "Secret", "Namespace", "Updated", "By", "Revision"]}
        numbers={["Revision"]}
        hasActions
      >
        {secrets.map((secret) => {
          const { name, namespace, readable, updated_at: at, updated_by: by, revision } = secret;
          const { replace, remove } = secretActions(secret);
          const shared = { ids: [name], spaces: namespace, look: "small" };
          return (
            <tr key={`${namespace}/${name}`}>
              <td class="fit">{readable ? <State state="up" word="Ready" /> : <State state="failed" word="Unreadable" />}</td>
              <td class="name" title={name}>
                <b>{name}</b>
              </td>
              <td class="fit">
                <span class="narrow soft">in </span>
                {namespace}
              </td>
              <td class="fit when">
                <Time at={at} />
              </td>
              <td class="cut soft">
                <span class="narrow">by </span>
                {by}
              </td>
              <td class="fit num later">{revision}</td>
              <td class="fit num">
                <span class="row-actions">
                  <ActionButton action={replace} {...shared} /> <ActionButton action={remove} {...shared} />
                </span>
              </td>
            </tr>
          );
        })}
      </DataTable>
    </section>
  );
}

async function exists(address: string): Promise<boolean> {
  try {
    await fetchApi(address, { isDecisive: true });
    return true;
  } catch (error) {
    if (error instanceof Problem && error.status === 404) return false;
    throw error;
  }
}

function AddSecret(props: CreateProps) {
  const [own = DEFAULT] = rights.value.where("secrets:write") ?? [];
  const [typed, setForm] = useState({ name: "", namespace: own, value: "" });
  // The secret that turned out to exist, and the one that the user has agreed to replace.
  const [existing, setExisting] = useState<string>();
  const [replaced, setReplaced] = useState<string>();
  const put = (changes: Partial<typeof typed>): void => setForm((previous) => ({ ...previous, ...changes }));
  const [name, namespace] = [typed.name.trim(), typed.namespace.trim() || DEFAULT];
  const address = to(["secrets", name], { namespace });
  const add = async (): Promise<Notice> => {
    secretName(name);
    const value = trimSecret(typed.value);
    if (value === "") throw new Error("Value is required");
    if (replaced !== address && (await exists(address))) {
      setExisting(address);
      throw new Error(`${name} already exists in ${namespace}. If you replace its value, you can't get the old one back.`);
    }
    await change(`Setting ${name}`, "PUT", address, { value });
    return { text: `${name} was saved. To use it in a job, write {"$secret": "${name}"}.` };
  };
  const why = disabledReason({ permission: "secrets:write" }, namespace);
  const command = typeable(["pawl", "secret", "set", name || "stripe", "--namespace", namespace]);
  return (
    <CreateForm title="Set a secret" label="Save secret" add={add} {...props} why={why} command={command}>
      <Text label="Name" hint="stripe" value={typed.name} set={(text) => put({ name: text })} />
      <Text label="Namespace" hint={DEFAULT} value={typed.namespace} set={(text) => put({ namespace: text })} />
      <Text label="Value" note="It can't be viewed after you save it" value={typed.value} set={(text) => put({ value: text })} isHidden />
      {existing === address ? (
        <Checkbox isOn={replaced === address} set={(isOn) => setReplaced(isOn ? address : undefined)}>
          Replace its value
        </Checkbox>
      ) : null}
    </CreateForm>
  );
}
