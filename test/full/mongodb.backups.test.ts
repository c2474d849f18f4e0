import { describeReplicaSetBackups, describeShardedBackups } from "../harness/mongodb/backups";

// A restore edits MongoDB's internal collections, so every supported version is tested.
for (const version of ["8.0", "7.0"] as const) {
  describeReplicaSetBackups(version);
  describeShardedBackups(version);
}
