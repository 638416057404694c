// A command line for trying the example. README.md shows its use.

import { resolve } from "node:path";
import { connect, defineJob } from "pawl/jobs";
import { Admin } from "./admin.mjs";
import { Customers } from "./customers.mjs";
import { Directory, fail } from "./directory.mjs";

const invoice = defineJob("invoice", { run: ({ order }, { namespace }) => `billed ${namespace} for order ${order}` });
const report = defineJob("report", { run: (_, { namespace, scheduledAt }) => console.log(`report for ${namespace} at`, scheduledAt) });

const directory = new Directory(process.env.DIRECTORY_FILE ?? "directory.db");
const [admin, customers] = [new Admin(directory), new Customers(directory)];

const commands = {
  "add-cluster NAME URLS TOKEN_FILE": (name, urls, file) => admin.addCluster(name, urls.split(","), resolve(file)),
  "add-customer CUSTOMER": async (customer) => `${customer} is on ${await admin.addCustomer(customer)}`,
  "move CUSTOMER CLUSTER": (customer, to) => admin.move(customer, to).then(() => `${customer} is on ${to}`),
  "work CLUSTER": (name) => {
    const { servers, workerToken: token } = directory.cluster(name);
    return connect({ servers, token }).work([invoice, report]);
  },
  "invoice CUSTOMER ORDER": async (customer, order) => {
    await customers.enqueue(customer, invoice, { order }, { key: order });
    return customers.withJob(customer, invoice, order, async (pawl, id, isHome) => {
      return `${await pawl.result(id, { timeout: "30s" })}${isHome ? "" : ", before the move"}`;
    });
  },
  "report CUSTOMER CRON": async (customer, cron) => void (await customers.schedule(customer, report, {}, { key: "report", cron })),
};

try {
  const [name, ...args] = process.argv.slice(2);
  const usage = Object.keys(commands).find((each) => each.split(" ")[0] === name && each.split(" ").length === args.length + 1);
  const said = await commands[usage ?? fail(`expected one of:\n  ${Object.keys(commands).join("\n  ")}`)](...args);
  if (typeof said === "string") console.log(said);
} catch (error) {
  console.error(error.message);
  process.exitCode = 1;
} finally {
  await Promise.all([admin.close(), customers.close()]);
  directory.close();
}
