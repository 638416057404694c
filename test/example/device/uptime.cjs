// Preloaded into the device's program. It adds the seconds in the file SKIPPED_FILE to the uptime, from which a node counts durations.

const { readFileSync } = require("node:fs");
const { syncBuiltinESMExports } = require("node:module");
const os = require("node:os");

const { uptime } = os;
os.uptime = () => uptime() + Number(readFileSync(process.env.SKIPPED_FILE, "utf8"));
syncBuiltinESMExports();
