import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Prints the jobs of a share group, and fails if a poll after the first job returns none.
 * Arguments: address, topic, group, acquire mode, number of jobs.
 */
public final class QueueWorker {
    private QueueWorker() {}

    public static void main(String[] args) {
        Map<String, Object> config = Map.of(
            "bootstrap.servers", args[0],
            "group.id", args[2],
            "share.acquire.mode", args[3],
            "max.poll.records", 10);
        try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(args[1]));
            for (int jobs = 0; jobs < Integer.parseInt(args[4]);) {
                ConsumerRecords<String, String> records = consumer.poll(Duration.ofSeconds(15));
                if (records.isEmpty() && jobs > 0) {
                    throw new IllegalStateException("a poll has returned nothing after " + jobs + " jobs");
                }
                for (ConsumerRecord<String, String> job : records) {
                    System.out.println(job.value());
                    jobs++;
                }
            }
        }
    }
}
