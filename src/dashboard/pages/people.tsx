// The Users page: users and tokens with their permissions, and forms to add more.

import { deleteTokenAction, userActions } from "../access/actions.ts";
import { tokenStatus, userStatus } from "../access/grants.ts";
import { useQuery } from "../app/use-query.ts";
import { nowMs } from "../app/live-stats.ts";
import { ActionButton } from "../actions/buttons.tsx";
import { DataTable } from "../ui/data-table.tsx";
import { Command } from "../ui/copy-command.tsx";
import { Empty, Head, Section, QueryStatus } from "../ui/page-layout.tsx";
import { Groups } from "../access/oidc-groups.tsx";
import { Namespaces } from "../cluster/namespaces.tsx";
import { AddToken, AddUser } from "../access/user-token-forms.tsx";
import { State } from "../ui/status-badge.tsx";
import { Time } from "../ui/timestamp.tsx";
import { whyCannotGrant, describeGrant } from "../access/permissions.ts";
import { me, rights } from "../app/session.ts";
import type { AccessToken, User } from "../app/types.ts";
import { count } from "../../descriptions/humanize.ts";
import { DialogButton } from "../ui/form-dialog.tsx";

export function People() {
  const users = useQuery<User[]>("/users");
  const tokens = useQuery<AccessToken[]>("/tokens");
  const hasOidc = useQuery<{ enabled: boolean }>("/auth/company").body?.enabled === true;
  const canGrant = rights.value.mayAnywhere("access:admin");
  const actions = (
    <>
      {canGrant ? (
        <DialogButton label="Add a user" look="first">
          {(close) => <AddUser close={close} />}
        </DialogButton>
      ) : null}
      {canGrant || (me.value?.via === "login" && me.value.company !== true) ? (
        <DialogButton label="Add a token" look={canGrant ? "" : "first"}>
          {(close) => <AddToken close={close} />}
        </DialogButton>
      ) : null}
    </>
  );
  return (
    <>
      <Head small title="Users" actions={actions}>
        {headline(users.body, tokens.body, canGrant)}
      </Head>
      {canGrant ? (
        <Section title="Users">
          <QueryStatus asked={users} what="Users" />
          {users.body?.length === 0 ? <Empty>Add a user for each person, so that nobody has to share the admin token.</Empty> : null}
          {users.body === undefined || users.body.length === 0 ? null : <Users users={users.body} />}
        </Section>
      ) : null}
      <Section title="Tokens" note={canGrant ? "For programs and users' own scripts" : "Your own, for scripts and programs"}>
        <QueryStatus asked={tokens} what="Tokens" />
        {tokens.body?.length === 0 ? <Empty>Give each program its own token, with only the access it needs.</Empty> : null}
        {tokens.body === undefined || tokens.body.length === 0 ? null : <Tokens tokens={tokens.body} />}
      </Section>
      {canGrant && hasOidc ? <Groups /> : null}
      <Namespaces />
      <details class="commands">
        <summary>CLI commands</summary>
        <Command text="pawl user ls" />
        <Command text="pawl token ls" />
      </details>
    </>
  );
}

function headline(users: readonly User[] | undefined, tokens: readonly AccessToken[] | undefined, canGrant: boolean) {
  if (!canGrant)
    return (
      <>
        You are {me.value?.name}.{" "}
        <span>You {(me.value?.grants ?? []).map(describeGrant).join("; you ") || "have no permissions yet"}.</span>
      </>
    );
  if (users === undefined || tokens === undefined) return "Users";
  if (users.length + tokens.length === 0) return "No users or tokens yet.";
  const expired = tokens.filter((token) => tokenStatus(token, nowMs.value).state === "down").length;
  const waiting = users.filter((user) => !user.has_password && user.company !== true).length;
  return (
    <>
      {count(users.length, "user")} and {count(tokens.length, "token")}.{" "}
      <span>
        {waiting === 0 ? "" : `${count(waiting, "user has", "users have")} not logged in yet. `}
        {expired === 0 ? "" : `${count(expired, "token has", "tokens have")} expired.`}
      </span>
    </>
  );
}

function GrantList({ grants }: { readonly grants: readonly string[] }) {
  if (grants.length === 0) return <span class="soft">no permissions</span>;
  return (
    <ul class="may">
      {grants.map((grant) => (
        <li key={grant} title={grant}>
          {describeGrant(grant)}
        </li>
      ))}
    </ul>
  );
}

function Users({ users }: { readonly users: readonly User[] }) {
  return (
    <DataTable class="stack people" ascending="User" names={["State", "User", "Permissions", "Created"]} hasActions>
      {users.map((user) => {
        const { set, code, remove } = userActions(user, me.value?.name);
        const shared = { ids: [user.name], look: "small", over: whyCannotGrant(rights.value, user.grants) };
        return (
          <tr key={user.name}>
            <td class="fit">
              <State {...userStatus(user, nowMs.value)} />
            </td>
            <td class="name" title={user.name}>
              <b>{user.name}</b>
            </td>
            <td class="cut">
              <GrantList grants={user.grants} />
            </td>
            <td class="fit soft later">
              <Time at={user.made_at} /> by {user.made_by}
            </td>
            <td class="fit num">
              <span class="row-actions">
                {user.company === true ? null : (
                  <>
                    <ActionButton action={set} {...shared} /> <ActionButton action={code} {...shared} />{" "}
                  </>
                )}
                <ActionButton action={remove} {...shared} />
              </span>
            </td>
          </tr>
        );
      })}
    </DataTable>
  );
}

function Tokens({ tokens }: { readonly tokens: readonly AccessToken[] }) {
  const own = me.value?.name;
  return (
    <DataTable class="stack people" ascending="Token" names={["State", "Token", "Permissions", "Created", "Expires"]} hasActions>
      {tokens.map((token) => (
        <tr key={token.id}>
          <td class="fit">
            <State {...tokenStatus(token, nowMs.value)} />
          </td>
          <td class="name" title={token.name}>
            <b>{token.name}</b>
          </td>
          <td class="cut">{token.owner === null ? <GrantList grants={token.grants} /> : `same as ${token.owner}`}</td>
          <td class="fit soft later">
            <Time at={token.made_at} /> by {token.made_by}
          </td>
          <td class="fit when">
            <span class="narrow">expires </span>
            <Time at={token.expires_at} none="never" />
          </td>
          <td class="fit num">
            <span class="row-actions">
              <ActionButton
                action={deleteTokenAction(token, own)}
                ids={[token.name]}
                look="small"
                over={token.owner === own ? undefined : whyCannotGrant(rights.value, token.owner === null ? token.grants : [])}
              />
            </span>
          </td>
        </tr>
      ))}
    </DataTable>
  );
}
