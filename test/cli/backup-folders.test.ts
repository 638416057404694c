// Installing a node prepares the folders in `backup.folders`.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { formFor, planFrom, readFolder, type MachineFolder } from "../../src/cli/install/from-folder.ts";
import { FakeMachine } from "./fake-machine.ts";
import { NOW_MS, folder, ranWith } from "./helpers.ts";

test("the service can write to its backup folders, and one that it can't keep is refused", async (t) => {
  const home = folder(t);
  const machine = new FakeMachine(t, { argv: ["/usr/bin/node", "/usr/lib/pawl"], isPacked: false });
  const withFolders = async (folders: string): Promise<MachineFolder> => {
    const words = ["cluster", "init", "web1=10.0.0.1", "--out", join(home, "cluster"), "--set", `backup.folders=${folders}`];
    assert.equal((await ranWith(words, { env: { HOME: home } })).code, 0);
    return readFolder(join(home, "cluster", "web1"), NOW_MS);
  };
  machine.makeFolder("/mnt/share", 0o755);
  const settings = await withFolders("/var/backups/pawl,/mnt/share");
  assert.match(formFor("systemd", settings, machine).text, /^ReadWritePaths=-\/var\/backups\/pawl -\/mnt\/share$/m);
  const { steps } = await planFrom("systemd", settings, machine);
  const created = steps.map(({ what }) => what).filter((what) => what.startsWith("run install -d"));
  assert.deepEqual(created, ["run install -d -m 700 -o pawl -g pawl /var/backups/pawl"]);
  await assert.rejects(planFrom("systemd", await withFolders("/tmp"), machine), /a service can't use \/tmp/);
});
