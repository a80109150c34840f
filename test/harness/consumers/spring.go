package consumers

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"kaasd/test/harness"
)

// springProgram is no file, because the scripts compile all Java files without Spring's jars.
const springProgram = `import java.util.Map;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;
import org.springframework.boot.SpringApplication;
import org.springframework.kafka.annotation.KafkaListener;

@org.springframework.boot.autoconfigure.EnableAutoConfiguration
public class App {
    @KafkaListener(topics = "${topic}")
    public void listen(ConsumerRecord<String, String> r) {
        System.out.println("read " + r.partition() + " " + r.offset());
    }

    public static class Commits implements ConsumerInterceptor<String, String> {
        public void onCommit(Map<TopicPartition, OffsetAndMetadata> offsets) {
            offsets.forEach((p, o) -> System.out.println("committed " + p.partition() + " " + o.offset()));
        }
        public ConsumerRecords<String, String> onConsume(ConsumerRecords<String, String> records) { return records; }
        public void configure(Map<String, ?> configs) {}
        public void close() {}
    }

    public static void main(String[] args) {
        SpringApplication.run(App.class, "--spring.kafka.bootstrap-servers=" + args[0], "--topic=" + args[1],
            "--spring.kafka.consumer.group-id=" + args[2], "--spring.kafka.consumer.properties.interceptor.classes=App$Commits");
    }
}`

func springCommand(t testing.TB, args []string) *exec.Cmd {
	jars, classes := harness.Cache("spring"), t.TempDir()
	if found, _ := filepath.Glob(filepath.Join(jars, "spring-kafka-*.jar")); len(found) == 0 {
		pom := filepath.Join(harness.Root(), "test", "e2e", "apps", "testdata", "spring", "pom.xml")
		harness.Run(t, exec.Command("mvn", "-q", "-B", "-f", pom, "dependency:copy-dependencies", "-DoutputDirectory="+jars))
	}
	source, classPath := filepath.Join(classes, "App.java"), classes+":"+filepath.Join(jars, "*")
	harness.Must(t, os.WriteFile(source, []byte(springProgram), 0o600))
	harness.Run(t, exec.Command("javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", classPath, source))
	return harness.Java(classPath, "App", args...)
}
