// Stores a sensor's readings and forwards them to a server. It also closes a valve after a delay, and checks the sensor every hour.

import { createNode } from "pawl";
import { connect, defineJob, toHandlers } from "pawl/jobs";

const { SERVER_URL = "http://127.0.0.1:9000/readings", DATA_DIR = "data", CONFIG_FILE = "pawl.toml" } = process.env;

const closeValve = defineJob("close-valve", { run: (valve) => console.log(`closed ${valve}`) });
const checkSensor = defineJob("check-sensor", { run: (_, { scheduledAt }) => console.log(`checked ${scheduledAt.toISOString()}`) });

function exit(reason) {
  console.error(reason);
  process.exit(1);
}

export async function startGateway() {
  const node = await createNode({
    dataDir: DATA_DIR,
    configFile: CONFIG_FILE,
    handlers: toHandlers([closeValve, checkSensor]),
    restartOnFailure: true,
    logLevel: "warn",
  }).catch(exit);
  void node.failed.then(exit);

  const pawl = connect({ node });
  // A full disk refuses this call, which mustn't keep stored readings from going out.
  const declareSchedules = () =>
    pawl.setSchedules("gateway", [{ job: checkSensor, cron: "0 * * * *" }]).catch((error) => {
      console.error(error.message);
      setTimeout(declareSchedules, 60_000).unref();
    });
  await declareSchedules();

  async function store(reading) {
    if (typeof reading?.id !== "string" || reading.id === "") throw new TypeError("a reading needs an id");
    const job = {
      job_id: `reading-${reading.id}`,
      job_type: "http",
      payload: { url: SERVER_URL, method: "POST", body: reading },
      timeout: "30s",
      wait_for_target: "365d",
      retry: { max_attempts: 1000, max_delay: "1h" },
    };
    await node.client.jobs.upsert(job, { if_exists: "keep" });
  }

  async function water({ valve, duration }) {
    if (typeof valve !== "string" || typeof duration !== "string") throw new TypeError("name a valve and a duration");
    // Store the job first, so that a power cut can't leave the valve open.
    await pawl.set(closeValve, valve, { key: valve, in: duration });
    console.log(`opened ${valve}`);
  }

  return { store, water, stop: () => node.stop() };
}
