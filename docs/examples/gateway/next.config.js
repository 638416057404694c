export default { output: "standalone", serverExternalPackages: ["pawl"] };
