name: redis
description: A Redis cluster with what the example leaves to defaults
runtime: nodejs
