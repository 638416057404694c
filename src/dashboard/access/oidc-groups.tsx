// The OIDC groups section of the People page: each group's grants, and a form to map another group.

import { useState } from "preact/hooks";
import { operand, typeable, type CommandWord } from "../../base/values.ts";
import type { Action } from "../actions/actions.ts";
import { grantOf, explainGrants } from "./grants.ts";
import { change, fetchApi } from "../app/api.ts";
import { useQuery } from "../app/use-query.ts";
import type { Notice } from "../actions/run-action.ts";
import { whyCannotGrant, describeGrant, parseGrants } from "./permissions.ts";
import { rights } from "../app/session.ts";
import type { MappedGroup } from "../app/types.ts";
import { count } from "../../descriptions/humanize.ts";
import { ActionButton } from "../actions/buttons.tsx";
import { DataTable } from "../ui/data-table.tsx";
import { Text } from "../editor/text-field.tsx";
import { Empty, Section, QueryStatus } from "../ui/page-layout.tsx";
import { GrantFields, CreateForm, grantError, defaultNamespace, type CreateProps } from "./user-token-forms.tsx";
import { DialogButton } from "../ui/form-dialog.tsx";

const groupPath = (group: string): string => `/groups/${encodeURIComponent(group)}`;

function mapCommand(group: string, grants: string): CommandWord[] {
  return ["pawl", "access", "map", operand(group), ...(grants.match(/[^\s,]+/g) ?? []).flatMap((grant) => ["--grant", grant])];
}

async function mapGroup(group: string, grants: string): Promise<Notice> {
  if (group === "") throw new Error("Group is required");
  await change(`Mapping ${group}`, "PUT", groupPath(group), { grants: parseGrants(grants) });
  return { text: `Members of ${group} ${explainGrants(grants).replace(/^M/, "m")}.` };
}

function editAction({ grants }: MappedGroup): Action {
  return {
    name: "map-group",
    label: "Edit grants",
    title: "Edit the grants of",
    permission: "access:admin",
    asks: [{ name: "grants", label: "Grants", value: grants.join(" "), hint: "submitter@reports", says: explainGrants, isNeeded: true }],
    about: "These grants replace the group's current ones, even for members who are already logged in.",
    command: (group, form) => mapCommand(group, form?.["grants"] ?? grants.join(" ")),
    call: async (group, { grants: typed = "" } = {}) =>
      parseGrants(typed).join() === grants.join() ? { text: `No changes to ${group}.` } : mapGroup(group, typed),
  };
}

const unmapAction: Action = {
  name: "unmap-group",
  label: "Remove",
  permission: "access:admin",
  warning: "Its members lose these grants immediately.",
  command: (group) => ["pawl", "access", "unmap", operand(group)],
  call: async (group) => {
    await change(`Removing ${group}`, "DELETE", groupPath(group));
    return { text: `${group} no longer has any grants.` };
  },
};

export function Groups() {
  const query = useQuery<MappedGroup[]>("/groups");
  const add = <DialogButton label="Map a group">{(close) => <MapGroup close={close} />}</DialogButton>;
  return (
    <Section title="Groups" more={<div>{add}</div>} note="Users who log in with their company account get the grants of their groups">
      <QueryStatus asked={query} what="Groups" />
      {query.body?.length === 0 ? <Empty>No group is mapped, so nobody can log in with a company account yet.</Empty> : null}
      {query.body === undefined || query.body.length === 0 ? null : <GroupTable groups={query.body} />}
    </Section>
  );
}

function GroupTable({ groups }: { readonly groups: readonly MappedGroup[] }) {
  return (
    <DataTable class="stack people" ascending="Group" names={["Group", "Permissions", "Seen"]} hasActions>
      {groups.map((row) => {
        const shared = { ids: [row.group], look: "small", over: whyCannotGrant(rights.value, row.grants) };
        return (
          <tr key={row.group}>
            <td class="name" title={row.group}>
              <b>{row.group}</b>
            </td>
            <td class="cut">{row.grants.map(describeGrant).join("; ")}</td>
            <td class="fit soft">{count(row.users, "user")}</td>
            <td class="fit num">
              <span class="row-actions">
                <ActionButton action={editAction(row)} {...shared} /> <ActionButton action={unmapAction} {...shared} />
              </span>
            </td>
          </tr>
        );
      })}
    </DataTable>
  );
}

function MapGroup(props: CreateProps) {
  const [form, setForm] = useState({ name: "", role: "viewer", space: defaultNamespace() });
  const update = (changes: Partial<typeof form>): void => setForm((previous) => ({ ...previous, ...changes }));
  const add = async (): Promise<Notice> => {
    const [name, { body: mapped }] = [form.name.trim(), await fetchApi<MappedGroup[]>("/groups", { isDecisive: true })];
    if (mapped.some(({ group }) => group === name))
      throw new Error(`${name} is already mapped. To change its grants, press Edit grants in its row.`);
    return mapGroup(name, grantOf(form));
  };
  const command = typeable(mapCommand(form.name.trim() || "platform", grantOf(form)));
  return (
    <CreateForm title="Map a group" label="Map the group" add={add} {...props} why={grantError(form)} command={command}>
      <Text label="Group" hint="platform" value={form.name} set={(name) => update({ name })} />
      <GrantFields granted={form} put={update} />
    </CreateForm>
  );
}
