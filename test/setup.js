// Mocha loads this before any test. Property tests draw the same cases in every run, and SEED=number draws others.
require("fast-check").configureGlobal({ seed: Number(process.env.SEED ?? 1) });

// A top-level bash whose input is a socket, as Node.js provides it, assumes a remote login and runs ~/.bashrc. That
// file may be slow, print, or wait for a lock.
process.env.SHLVL = "1";
