// Owns: `pawl cluster` and its small commands. Changes of the members are in members.ts, their certificates in certs.ts.

import type { Command } from "commander";
import type { Context, GlobalOptions } from "../context.ts";
import { addGrow, addStatus } from "./cluster-status.ts";
import { addCerts } from "./certs.ts";
import { addDeploy } from "./cluster-deploy.ts";
import { addInit } from "./cluster-init.ts";
import { addMembers } from "./members.ts";
import { addPause } from "./cluster-pause.ts";
import { addBodies } from "./bodies.ts";
import { addSpace } from "./space.ts";

export function addCluster(program: Command, context: Context): void {
  const cluster = program.command("cluster").description("set up, check and change the members, which store the data");
  addStatus(cluster, context);
  addInit(cluster, context);
  addDeploy(cluster, context);
  addMembers(cluster, context);
  addPause(cluster, context);
  addGrow(cluster, context);
  addBodies(cluster, context);
  addSpace(cluster, context);
  const confirm = "confirm that the leader's clock is right after a jump of more than 400 days";
  cluster.command("confirm-clock").description(confirm).action(async (_: unknown, command: Command) => {
    const options = command.optsWithGlobals<GlobalOptions>();
    const answer = await context.connect(options).cluster.confirmClock();
    if (options.json) return context.out.json(answer);
    context.out.line(answer.status);
  });
  const lower = "reset the cluster's clock to system time after a wrong clock moved it ahead";
  cluster.command("lower-clock").description(lower).action(async (_: unknown, command: Command) => {
    const options = command.optsWithGlobals<GlobalOptions>();
    const answer = await context.connect(options).cluster.lowerClock();
    if (options.json) return context.out.json(answer);
    context.out.line("the clock was set back; next runs that were based on the wrong time are recalculated");
    const late = "one-off jobs and sleeps keep their times, so delays that began while the clock was ahead now end late";
    context.io.stderr.write(`warning: ${late}; find them with \`pawl job ls\`, and reschedule or wake them\n`);
  });
  const rotate = "replace the key that protects secrets, and log out all users; every member must be reachable";
  cluster.command("rotate-key").description(rotate).action(async (_: unknown, command: Command) => {
    const options = command.optsWithGlobals<GlobalOptions>();
    const answer = await context.connect(options).cluster.rotateKey();
    context.io.stderr.write("all users are logged out, because the key also signs logins: they must run `pawl login`; tokens still work\n");
    if (options.json) return context.out.json(answer);
    const secrets = answer.secrets === 1 ? "1 secret was" : `${answer.secrets} secrets were`;
    context.out.line(`the key was replaced, and ${secrets} re-encrypted`);
    context.out.line("back up the new cluster.key, and keep your copy of the old one for older backups");
  });
  addCerts(cluster, context);
}
