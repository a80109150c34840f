# shellcheck shell=bash disable=SC2154,SC2034 # lib.sh sources this file, and they share variables
# With NAMESPACE=1, all clients of a suite are members of a namespace, and ANONYMOUS is its admin.
# Only the super user "operator" is outside. Without it, this file changes nothing.
namespace_flags=() namespace_env=()
stored='' # precedes a topic or a group in files and metrics

in_namespace() { [ -n "${NAMESPACE:-}" ]; }

if in_namespace; then
  [ "$NAMESPACE" = 1 ] || { echo "NAMESPACE is \"$NAMESPACE\", want 1" >&2; exit 1; }
  stored=shop.
  plain_login_module=org.apache.kafka.common.security.plain.PlainLoginModule
  namespace_flags=(--authorizer-class-name acl --super-users User:operator)
  namespace_env=("KAFKA_LISTENER_NAME_SASL_PLAINTEXT_PLAIN_SASL_JAAS_CONFIG=$plain_login_module required user_operator=\"operator-secret\";")
  printf '%s\n' security.protocol=SASL_PLAINTEXT sasl.mechanism=PLAIN \
    "sasl.jaas.config=$plain_login_module required username=\"operator\" password=\"operator-secret\";" >"$work/operator.properties"
fi

# as_operator COMMAND...: runs a tool that makes a cluster-wide call. It adds the address, and in a
# namespace the operator's login.
as_operator() {
  if in_namespace; then
    "$@" --bootstrap-server "$sasl" --command-config "$work/operator.properties"
  else
    "$@" --bootstrap-server "$plain"
  fi
}

# store_namespace: stores the tenant, and exits unless every broker then hides its prefix.
store_namespace() {
  in_namespace || return 0
  local brokers address
  as_operator "$kaasd" tenant create shop --namespace --users '*' --admins ANONYMOUS --adopt >/dev/null || exit 1
  as_operator "$kaasd" topic create "${stored}inside" >/dev/null || exit 1
  brokers=$(timeout 30 kcat -b "$plain" -L | awk '$1 == "broker" { print $4 }') || exit 1
  for address in $brokers; do
    await_local_name "$address" inside
  done
  as_operator "$kaasd" topic delete "${stored}inside" --yes >/dev/null || exit 1
}

# await_local_name ADDRESS TOPIC: exits unless that broker lists the topic to ANONYMOUS.
await_local_name() {
  for _ in $(seq 100); do
    grep -qF "topic \"$2\"" <(timeout 30 kcat -b "$1" -L) && return
    sleep 0.1
  done
  echo "the clients of $1 are not in the namespace" >&2
  exit 1
}
