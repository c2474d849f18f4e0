name: mongodb
description: A MongoDB cluster that tests change
runtime: nodejs
