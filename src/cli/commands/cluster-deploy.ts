// `pawl cluster deploy`: installs the folders from `pawl cluster init` on their machines. The work is in ../deploy/.

import type { Command } from "commander";
import type { Context } from "../context.ts";
import type { DeployOptions } from "../deploy/run.ts";

const EXAMPLES = `
It restarts one member at a time, and stops at the first failure. Run it again to continue.

Examples:
  pawl cluster deploy
  pawl cluster deploy --dry-run
  pawl cluster deploy staging-cluster --ssh 'ssh -l admin -p 2222'`;

export function addDeploy(cluster: Command, context: Context): void {
  cluster
    .command("deploy")
    .description("install, reconfigure or upgrade all machines over ssh, from the folders of `pawl cluster init`")
    .argument("[folder]", "the cluster's folder (default: the one that `pawl cluster init` wrote)")
    .option("--dry-run", "check the machines and print the commands, without running them")
    .option("--only <names>", "change only these machines, comma-separated")
    .option("--wait <duration>", "how long to wait for a node's runs to finish before giving up", "2h")
    .option("--no-drain", "restart nodes without waiting for their runs, which interrupts them")
    .option("--resync <names>", "replace the data of these machines with a copy from the others, and add them if they aren't members")
    .option("--downgrade", "allow installing an older version of Pawl")
    .option("--no-backup", "upgrade the last member without taking the backup that a rollback needs")
    .option("--ssh <command>", "the ssh command, with any options", "ssh")
    .addHelpText("after", EXAMPLES)
    .action(async (folder: string | undefined, options: DeployOptions) => {
      const { deploy } = await import("../deploy/run.ts");
      await deploy(folder, options, context);
    });
}
