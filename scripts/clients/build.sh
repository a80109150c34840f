#!/bin/bash
# Builds the client programs that have to be built, into $cache/clients: those
# of Go, and the one of Java for each version. Does nothing twice.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
cache=${KAASD_CACHE:-$root/.cache}

for brought in venv node kafka-clients-{3.6.2,3.9.2,4.0.0,4.4.0}; do
  [ -d "$cache/$brought" ] && continue
  echo "$cache/$brought is not there: scripts/install.sh brings the clients" >&2
  exit 1
done
go build -C "$root/scripts/clients/go" -o "$cache/clients/go/" ./franz ./sarama ./kafkago ./kafkagofetch ./kafkagogroup ./kafkagoreader ./numbered ./fleet ./burst
source=$root/scripts/clients/java/Client.java
for version in 3.6.2 3.9.2 4.0.0 4.4.0; do
  classes=$cache/clients/java-$version
  [ "$classes/Client.class" -nt "$source" ] && continue
  mkdir -p "$classes"
  javac --release 17 -d "$classes" -cp "$cache/kafka-clients-$version/*" "$source"
done

# The other Java programs of the tests. Flink's has jars of its own.
mapfile -t sources < <(find "$root"/{scripts/tools,scripts/traps,test/e2e} -name '*.java' ! -name FlinkSink.java)
classes=$cache/clients/programs
for source in "${sources[@]}"; do
  [ "$classes/$(basename "$source" .java).class" -nt "$source" ] && continue
  javac -J-XX:TieredStopAtLevel=1 -nowarn -proc:none -d "$classes" -cp "$cache/kafka-4.4.0/*:$cache/kafka-streams-4.4.0/*" "${sources[@]}"
  break
done
