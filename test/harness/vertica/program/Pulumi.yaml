name: vertica
description: A Vertica cluster with what the example leaves to defaults
runtime: nodejs
