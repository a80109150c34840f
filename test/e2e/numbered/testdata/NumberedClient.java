import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The program of the Java client. ../doc.go describes its arguments and output. */
public final class NumberedClient {
    private NumberedClient() {}

    public static void main(String[] args) throws Exception {
        AtomicBoolean stop = new AtomicBoolean();
        new Thread(() -> consume(args[0], args[1])).start();
        Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", args[0]));
        for (int i = 4; i < args.length; i++) {
            String[] setting = args[i].split("=", 2);
            config.put(setting[0], setting[1]);
        }
        new Thread(() -> produce(config, args[1], Integer.parseInt(args[2]), Integer.parseInt(args[3]), stop)).start();
        System.in.readAllBytes();
        stop.set(true);
    }

    private static void consume(String servers, String topic) {
        Map<String, Object> config = Map.of("bootstrap.servers", servers, "group.id", "java-" + topic, "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (true) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    System.out.println("read " + record.partition() + " " + record.offset() + " " + record.value());
                }
            }
        } catch (RuntimeException e) {
            System.out.println("error " + e);
        }
    }

    private static void produce(Map<String, Object> config, String topic, int partitions, int rate, AtomicBoolean stop) {
        int number = 0;
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            for (; rate > 0 && !stop.get(); number++) {
                String value = "java-" + number;
                long sentAt = System.currentTimeMillis();
                long start = System.nanoTime();
                producer.send(new ProducerRecord<>(topic, number % partitions, null, value), (result, error) -> {
                    long micros = (System.nanoTime() - start) / 1000;
                    if (error != null) {
                        System.out.println("error " + value + ": " + error);
                        return;
                    }
                    System.out.println("acked " + result.partition() + " " + result.offset() + " " + value + " " + sentAt + " " + micros);
                });
                LockSupport.parkNanos(1_000_000_000L / rate);
            }
        }
        System.out.println("sent " + number);
    }
}
