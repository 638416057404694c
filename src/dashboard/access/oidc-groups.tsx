// The OIDC groups section of the People page: each group's grants, and a form to map another group.

import { useState } from "preact/hooks";
import { typeable } from "../../base/values.ts";
import type { Action } from "../actions/actions.ts";
import { grantOf, mayWords } from "./grants.ts";
import { change } from "../app/api.ts";
import { useAnswer } from "../app/use-query.ts";
import type { Notice } from "../actions/run-action.ts";
import { grantObstacle, grantWords, grantsIn } from "./permissions.ts";
import { rights } from "../app/session.ts";
import type { MappedGroup } from "../app/types.ts";
import { count } from "../format/humanize.ts";
import { Act } from "../actions/buttons.tsx";
import { DataTable } from "../ui/data-table.tsx";
import { Text } from "../editor/text-field.tsx";
import { Empty, Section, Waiting } from "../ui/page-layout.tsx";
import { Grant, Making, cannot, ownSpace } from "./user-token-forms.tsx";

const pathOf = (group: string): string => `/groups/${encodeURIComponent(group)}`;

function mapCommand(group: string, grants: string): string[] {
  return ["pawl", "access", "map", group, ...(grants.match(/[^\s,]+/g) ?? []).flatMap((grant) => ["--grant", grant])];
}

async function map(group: string, grants: string): Promise<Notice> {
  if (group === "") throw new Error("Group is required");
  await change(`Mapping ${group}`, "PUT", pathOf(group), { grants: grantsIn(grants) });
  return { text: `Members of ${group} ${mayWords(grants).replace(/^M/, "m")}.` };
}

function changing({ grants }: MappedGroup): Action {
  return {
    name: "map-group",
    label: "Edit grants",
    title: "Edit the grants of",
    permission: "access:admin",
    asks: [{ name: "grants", label: "Grants", value: grants.join(" "), hint: "submitter@reports", says: mayWords, isNeeded: true }],
    about: "These grants replace the group's current ones, even for members who are already logged in.",
    command: (group, typed) => mapCommand(group, typed?.["grants"] ?? grants.join(" ")),
    call: (group, typed = {}) => map(group, typed["grants"] ?? ""),
  };
}

const unmapping: Action = {
  name: "unmap-group",
  label: "Remove",
  permission: "access:admin",
  warning: "Its members lose these grants immediately.",
  command: (group) => ["pawl", "access", "unmap", group],
  call: async (group) => {
    await change(`Removing ${group}`, "DELETE", pathOf(group));
    return { text: `${group} no longer has any grants.` };
  },
};

/** `after` is called when a change may have affected users. */
export function Groups({ after }: { readonly after: () => void }) {
  const asked = useAnswer<MappedGroup[]>("/groups");
  const again = (): void => [asked.again, after].forEach((each) => each());
  return (
    <>
      <Section title="Groups" note="Users who log in with their company account get the grants of their groups">
        <Waiting asked={asked} what="Groups" />
        {asked.body?.length === 0 ? <Empty>No group is mapped, so nobody can log in with a company account yet.</Empty> : null}
        {asked.body === undefined || asked.body.length === 0 ? null : <GroupTable groups={asked.body} again={again} />}
      </Section>
      <MapGroup after={again} />
    </>
  );
}

function GroupTable({ groups, again }: { readonly groups: readonly MappedGroup[]; readonly again: () => void }) {
  return (
    <DataTable class="stack people" ascending="Group" names={["Group", "Permissions", "Seen"]} hasActions>
      {groups.map((row) => {
        const shared = { ids: [row.group], after: again, look: "small", over: grantObstacle(rights.value, row.grants) };
        return (
          <tr key={row.group}>
            <td class="name" title={row.group}>
              <b>{row.group}</b>
            </td>
            <td class="cut">{row.grants.map(grantWords).join("; ")}</td>
            <td class="fit soft">{count(row.users, "user")}</td>
            <td class="fit num">
              <Act action={changing(row)} {...shared} /> <Act action={unmapping} {...shared} />
            </td>
          </tr>
        );
      })}
    </DataTable>
  );
}

function MapGroup({ after }: { readonly after: () => void }) {
  const [typed, type] = useState({ name: "", role: "viewer", space: ownSpace() });
  const put = (changes: Partial<typeof typed>): void => type((was) => ({ ...was, ...changes }));
  const add = async (): Promise<Notice> => {
    const done = await map(typed.name.trim(), grantOf(typed));
    put({ name: "" });
    return done;
  };
  const command = typeable(mapCommand(typed.name.trim() || "platform", grantOf(typed)));
  return (
    <Making title="Map a group" id="map-group" label="Map the group" add={add} after={after} why={cannot(typed)} command={command}>
      <Text label="Group" hint="platform" value={typed.name} set={(name) => put({ name })} />
      <Grant granted={typed} put={put} />
    </Making>
  );
}
