name: cassandra
description: A Cassandra cluster with what the example leaves to defaults
runtime: nodejs
