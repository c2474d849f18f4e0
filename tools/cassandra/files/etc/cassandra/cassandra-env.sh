# Adds to JVM_OPTS what depends on this machine. Read by `cassandra`, after the files with options.

# With this collector, Apache's script takes both sizes or neither.
case "$JVM_OPTS" in
  *UseConcMarkSweepGC*)
    if [ "${MAX_HEAP_SIZE:+set}" != "${HEAP_NEWSIZE:+set}" ]; then
      echo "MAX_HEAP_SIZE and HEAP_NEWSIZE go together with the collector CMS: set both, or neither."
      exit 1
    fi
    JVM_OPTS="$JVM_OPTS ${HEAP_NEWSIZE:+-Xmn$HEAP_NEWSIZE}"
    ;;
esac

# MAX_HEAP_SIZE is the heap where the files say none. Without it Cassandra takes half of the memory, at most 31 GB.
case " $JVM_OPTS" in
  *" -Xmx"*) ;;
  *)
    if [ -z "$MAX_HEAP_SIZE" ]; then
      MAX_HEAP_SIZE=$(free -m | awk '/^Mem/ { half = int($2 / 2); print (half > 31744 ? 31744 : half) "M" }')
    fi
    JVM_OPTS="$JVM_OPTS -Xms$MAX_HEAP_SIZE -Xmx$MAX_HEAP_SIZE"
    ;;
esac

# Each thread would have an arena of its own, and keep memory in it.
export MALLOC_ARENA_MAX="${MALLOC_ARENA_MAX:-4}"

# A server that has no memory left is of no use, and may write what is wrong.
JVM_OPTS="$JVM_OPTS -XX:+ExitOnOutOfMemoryError"
JVM_OPTS="$JVM_OPTS -javaagent:$(ls "$CASSANDRA_HOME"/lib/jamm-*.jar)"

# What nodetool talks to. Only this machine reaches it, unless LOCAL_JMX is "no": then others do, with a password.
JMX_PORT="7199"
if [ "${LOCAL_JMX:-yes}" = yes ]; then
  JVM_OPTS="$JVM_OPTS -Dcassandra.jmx.local.port=$JMX_PORT -Dcom.sun.management.jmxremote.authenticate=false"
else
  JVM_OPTS="$JVM_OPTS -Dcassandra.jmx.remote.port=$JMX_PORT -Dcom.sun.management.jmxremote.rmi.port=$JMX_PORT"
  JVM_OPTS="$JVM_OPTS -Dcom.sun.management.jmxremote.authenticate=true"
  JVM_OPTS="$JVM_OPTS -Dcom.sun.management.jmxremote.password.file=/etc/cassandra/jmxremote.password"
fi

JVM_OPTS="$JVM_OPTS $JVM_EXTRA_OPTS"
