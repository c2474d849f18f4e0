name: galera
description: A Galera cluster with what the example leaves to defaults
runtime: nodejs
