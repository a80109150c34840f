import java.io.FileReader;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Runs transactions until it gets input, aborts every third, and reads the committed records back.
 * Any error ends it. Arguments: client properties, prefix of its names.
 */
public final class Ledger {
    private Ledger() {}

    public static void main(String[] args) throws IOException, InterruptedException {
        Properties config = new Properties();
        try (var reader = new FileReader(args[0])) {
            config.load(reader);
        }
        config.put("enable.metrics.push", "false");
        config.put("transactional.id", args[1] + "ledger");
        config.put("group.id", args[1] + "audit");
        config.put("isolation.level", "read_committed");
        config.put("auto.offset.reset", "earliest");
        String topic = args[1] + "payments";
        List<String> committed = write(config, topic);
        List<String> read = new ArrayList<>();
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (read.size() < committed.size()) {
                consumer.poll(Duration.ofMillis(100)).forEach(record -> read.add(record.value()));
            }
            consumer.commitSync();
        }
        read.sort(null);
        committed.sort(null);
        System.out.println("read what was committed: " + read.equals(committed));
    }

    private static List<String> write(Properties config, String topic) throws IOException, InterruptedException {
        List<String> committed = new ArrayList<>();
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            boolean last = false;
            double closedAtStart = 0; // on a busy machine, the first login can outlast socket.connection.setup.timeout.ms
            for (int i = 1; !last; i++) {
                last = System.in.available() > 0;
                producer.beginTransaction();
                producer.send(new ProducerRecord<>(topic, "key " + i, "payment " + i));
                producer.flush();
                if (i % 3 == 0 && !last) {
                    producer.abortTransaction();
                } else {
                    producer.commitTransaction();
                    committed.add("payment " + i);
                }
                if (i == 3) {
                    closedAtStart = closedConnections(producer);
                }
                System.out.println("ended transaction " + i);
                Thread.sleep(100);
            }
            System.out.println("connections closed after transaction 3: " + (closedConnections(producer) - closedAtStart));
            producer.metrics().forEach((name, metric) -> {
                if (name.group().equals("producer-metrics")) {
                    System.out.println(name.name() + ": " + metric.metricValue());
                }
            });
        }
        return committed;
    }

    private static double closedConnections(KafkaProducer<String, String> producer) {
        return producer.metrics().entrySet().stream()
            .filter(metric -> metric.getKey().name().equals("connection-close-total"))
            .mapToDouble(metric -> (Double) metric.getValue().metricValue())
            .findFirst().orElseThrow();
    }
}
