import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Sends five numbered records a second to each partition, with the defaults of Kafka and the JVM.
 *
 * <p>Arguments: CLIENT_FILE TOPIC PARTITIONS. It looks up each line of its input as a host name, which
 * fills the DNS caches, and ends with that input. It prints "acked PARTITION OFFSET NUMBER MILLISECONDS",
 * "resolved HOST ADDRESS" and "error ...".
 */
public final class DefaultProducer {
    private DefaultProducer() {}

    public static void main(String[] args) throws Exception {
        Properties config = new Properties();
        try (var file = Files.newBufferedReader(Path.of(args[0]))) {
            config.load(file);
        }
        int partitions = Integer.parseInt(args[2]);
        AtomicLong next = new AtomicLong();
        var timer = Executors.newSingleThreadScheduledExecutor();
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            Runnable round = () -> send(producer, args[1], partitions, next.getAndIncrement());
            timer.scheduleWithFixedDelay(round, 0, 200, TimeUnit.MILLISECONDS);
            var input = new BufferedReader(new InputStreamReader(System.in));
            for (String host = input.readLine(); host != null; host = input.readLine()) {
                System.out.println("resolved " + host + " " + InetAddress.getByName(host).getHostAddress());
            }
            timer.shutdown();
            timer.awaitTermination(1, TimeUnit.MINUTES);
        } finally {
            timer.shutdownNow();
        }
    }

    private static void send(KafkaProducer<String, String> producer, String topic, int partitions, long number) {
        for (int partition = 0; partition < partitions; partition++) {
            long start = System.nanoTime();
            producer.send(new ProducerRecord<>(topic, partition, null, Long.toString(number)), (result, error) -> {
                if (error != null) {
                    System.out.println("error " + number + ": " + error);
                    return;
                }
                long millis = (System.nanoTime() - start) / 1_000_000;
                System.out.println("acked " + result.partition() + " " + result.offset() + " " + number + " " + millis);
            });
        }
    }
}
