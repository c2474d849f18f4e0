// Mocha loads this before any test. Property tests draw the same cases in every run, and SEED=number draws others.
require("fast-check").configureGlobal({ seed: Number(process.env.SEED ?? 1) });
