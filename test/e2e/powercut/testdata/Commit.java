import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The Java version of commit.py, which describes the arguments and the output. It also has the protocol "share". */
public final class Commit {
    private Commit() {}

    public static void main(String[] args) {
        if (args[2].equals("share")) {
            share(args[0], args[1]);
        }
        String mode = args[3];
        Map<String, Object> config = Map.of("bootstrap.servers", args[0], "group.id", args[1], "group.protocol", args[2],
            "auto.offset.reset", "earliest", "enable.auto.commit", "false", "enable.metrics.push", "false");
        var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        Consumer<Map<TopicPartition, OffsetAndMetadata>> afterRecord = switch (mode) {
            case "async" -> offsets -> consumer.commitAsync(offsets, (committed, error) -> {
                if (error != null) {
                    System.out.println("error " + error);
                }
            });
            case "record" -> consumer::commitSync;
            case "transaction" -> transactions(args[0], consumer);
            default -> offsets -> {};
        };
        consumer.subscribe(List.of("input"), new Assignments());
        while (true) {
            var records = consumer.poll(Duration.ofMillis(100));
            for (var record : records) {
                System.out.println(record.value());
                var partition = new TopicPartition(record.topic(), record.partition());
                afterRecord.accept(Map.of(partition, new OffsetAndMetadata(record.offset() + 1)));
            }
            if (mode.equals("poll") && !records.isEmpty()) {
                consumer.commitSync();
            }
        }
    }

    private static void share(String address, String group) {
        Map<String, Object> config = Map.of("bootstrap.servers", address, "group.id", group, "enable.metrics.push", "false");
        var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of("input"));
        while (true) {
            consumer.poll(Duration.ofMillis(100)).forEach(record -> System.out.println(record.value()));
        }
    }

    private static Consumer<Map<TopicPartition, OffsetAndMetadata>> transactions(String address, KafkaConsumer<?, ?> consumer) {
        Map<String, Object> config = Map.of("bootstrap.servers", address, "transactional.id", "copy", "enable.metrics.push", "false");
        var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        return offsets -> {
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("output", "copy"));
            producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
            producer.commitTransaction();
        };
    }

    private static final class Assignments implements ConsumerRebalanceListener {
        @Override
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            if (!partitions.isEmpty()) {
                System.out.println("assigned");
            }
        }

        @Override
        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
            System.out.println("error revoked " + partitions);
        }
    }
}
