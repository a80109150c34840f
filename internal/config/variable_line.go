package config

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
)

// variableLine matches a line that sets a variable of kaasd, or of Kafka's scripts and images, also as a
// shell script, a compose file, a Dockerfile or a systemd unit has it. It takes only their prefixes,
// because the name is printed, and any other word in capitals could be the rest of a password.
var variableLine = regexp.MustCompile(`^(?:(?:export|set|-|-e|--env|ENV|Environment) ["']?)?` +
	`((?:KAFKA|KAASD|CONFLUENT|BITNAMI|JAVA|JMX|ZOOKEEPER)_[A-Z0-9_]+|ALLOW_PLAINTEXT_LISTENER|CLUSTER_ID|CLASSPATH|` +
	`EXTRA_ARGS|GC_LOG_ENABLED|LOG_DIR|[A-Z]+_COMMAND)[ =:]`)

// jvmOnlyVariable matches the variables that only tune or observe a JVM.
var jvmOnlyVariable = regexp.MustCompile(`JMX|JVM|GC_LOG|LOG4J|^JAVA_HOME$|^CLASSPATH$|^LOG_DIR$`)

// variableInFile returns an error if a file's entry sets an environment variable. It omits the value.
func variableInFile(e entry, x index) error {
	m := variableLine.FindStringSubmatch(e.name + " " + e.text)
	if m == nil {
		return nil
	}
	name := m[1]
	own, _ := x.find(entry{source: fromVariable, name: name})
	kafkas, _ := x.find(entry{source: fromKafkaVariable, name: name})
	remedy := "remove the line, or move it to the broker's environment"
	switch key := cmp.Or(own.setting.Key, kafkas.setting.Key); {
	case strings.HasSuffix(name, "_HEAP_OPTS"):
		remedy = "remove the line; kaasd has no JVM, and memory.limit bounds its memory"
	case jvmOnlyVariable.MatchString(name):
		remedy = "remove the line; kaasd has no JVM"
	case key != "":
		remedy = fmt.Sprintf("move the line to the broker's environment, or set %s here", key)
	}
	return fileErrorf("%s: %s is an environment variable, not a setting of this file (%s)", e.location, name, remedy)
}
