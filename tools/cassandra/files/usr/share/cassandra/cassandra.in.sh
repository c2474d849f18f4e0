# Where things are, for `cassandra` and `nodetool`. CLASSPATH and EXTRA_CLASSPATH may name more jars.
CASSANDRA_HOME=/usr/share/cassandra
CASSANDRA_CONF=/etc/cassandra
cassandra_storagedir=/var/lib/cassandra
CASSANDRA_LOG_DIR=/var/log/cassandra

CLASSPATH="${CLASSPATH:+$CLASSPATH:}$CASSANDRA_CONF"
for jar in "$CASSANDRA_HOME"/lib/*.jar "$CASSANDRA_HOME"/apache-cassandra.jar; do
  CLASSPATH="$CLASSPATH:$jar"
done
CLASSPATH="$CLASSPATH${EXTRA_CLASSPATH:+:$EXTRA_CLASSPATH}"

JAVA="${JAVA_HOME:+$JAVA_HOME/bin/}java"
if ! command -v "$JAVA" >/dev/null; then
  echo "Cassandra needs Java @JAVA@, and there is no $JAVA: install openjdk-@JAVA@-jre-headless, or set JAVA_HOME." >&2
  exit 1
fi
