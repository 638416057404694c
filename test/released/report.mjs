// The plugin that jobs in the released data use. It imports nothing, so that it works with every build.

export const report = {
  type: "report",
  validate(payload) {
    if (payload?.month === undefined) throw new Error("month: missing");
  },
  async run() {
    await Promise.resolve();
  },
};
