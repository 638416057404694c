// The plugin used by the jobs in each release's data. It imports nothing, so that it works with every build.

export const report = {
  type: "report",
  validate(payload) {
    if (payload?.month === undefined) throw new Error("month: missing");
  },
  async run() {
    await Promise.resolve();
  },
};
