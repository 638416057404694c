// Warns about node certificates that expire soon, and shows the command that renews them.

import type { Cluster } from "../app/types.ts";
import { Command } from "../ui/copy-command.tsx";
import { Time } from "../ui/timestamp.tsx";

export function ExpiringCertificates({ cluster }: { readonly cluster: Cluster | undefined }) {
  const { members = [] } = cluster ?? {};
  const expiring = members.flatMap(({ id, certificate }) => (certificate?.expires_soon === true ? [{ id, ...certificate }] : []));
  // Show the command only once, since it renews every node's certificate.
  const [first] = expiring;
  if (first === undefined) return null;
  return (
    <div class="why">
      {expiring.map(({ id, file, expires_at: at }) => (
        <p key={id}>
          <b>
            {file === "ca.pem" ? "The CA certificate on" : "The certificate of"} {id} expires
          </b>{" "}
          <Time at={at} worded />.
        </p>
      ))}
      <p>Create new certificates on the machine that has the CA, then copy each one to its node:</p>
      <Command text={first.renew_with} />
      {first.file === "node.pem" ? (
        <p>
          If the cluster came from <code>pawl cluster init</code>, run <code>pawl cluster init --renew</code> instead.
        </p>
      ) : null}
    </div>
  );
}
