#!/bin/bash
# Runs in the Dockerfile's compat stage. It adds the user, the names and paths of Kafka's
# images, and the licenses of the jars.
set -euo pipefail
bin=/usr/lib/kaasd/bin
link() { # TARGET PATH...
  for path in "${@:2}"; do
    mkdir -p "${path%/*}/"
    ln -s "$1" "$path"
  done
}

echo 'appuser:x:1000:1000::/home/appuser:/bin/bash' >>/etc/passwd
echo 'appuser:x:1000:' >>/etc/group

while read -r name _; do
  link $bin/tool.sh "/opt/kafka/bin/$name.sh" "/usr/bin/$name"
done </usr/lib/kaasd/tools.txt
for name in kafka-run-class kafka-server-start kafka-storage; do
  link "$bin/$name.sh" "/opt/kafka/bin/$name.sh" "/usr/bin/$name"
done
link /opt/kafka/bin /opt/bitnami/kafka/bin
link $bin/cub.sh /usr/bin/cub /usr/bin/ub
link $bin/entrypoint.sh /opt/bitnami/scripts/kafka/entrypoint.sh /entrypoint.sh /__cacert_entrypoint.sh
link $bin/run.sh /etc/kafka/docker/run /etc/kafka/docker/launch /etc/confluent/docker/run /etc/confluent/docker/launch \
  /opt/bitnami/scripts/kafka/run.sh /run.sh /usr/bin/start-kafka.sh

# kaasd needs none of these steps, but Testcontainers and compose files run and edit them.
for path in /etc/{kafka,confluent}/docker/{bash-config,configure,ensure} /opt/bitnami/scripts/kafka/setup.sh; do
  echo '#!/bin/bash' >"$path"
  chmod 755 "$path"
done
writable=(/home/appuser /etc/kafka /etc/confluent /opt/kafka/config /opt/bitnami/kafka/config /var/lib/zookeeper)
mkdir -p "${writable[@]}" /etc/kafka/secrets
chown -hR 1000:1000 "${writable[@]}"

for jar in /opt/kafka/libs/*.jar; do
  name=${jar##*/}
  # Status 11 means that a pattern matched nothing.
  unzip -qjoC "$jar" '*LICENSE*' '*NOTICE*' -x '*.class' -d "/opt/kafka/licenses/${name%.jar}" 2>/dev/null || [ $? = 11 ]
done
cp /opt/kafka/licenses/kafka-tools-[0-9]*/{LICENSE,NOTICE} /opt/kafka/
