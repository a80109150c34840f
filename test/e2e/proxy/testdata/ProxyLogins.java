import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Usage: SERVERS PRODUCER,... CONSUMER,... PASSWORD. The producers keep logging in with an empty password.
 * Once the input is closed, the consumers start, and each prints whether it got a partition of "orders".
 */
public final class ProxyLogins {
    private ProxyLogins() {}

    public static void main(String[] args) throws Exception {
        for (String user : args[1].split(",")) {
            // Its background thread retries until the program exits.
            new KafkaProducer<>(login(args[0], user, ""), new StringSerializer(), new StringSerializer());
        }
        System.in.readAllBytes();
        List<Thread> consumers = new ArrayList<>();
        for (String user : args[2].split(",")) {
            Thread thread = new Thread(() -> consume(login(args[0], user, args[3]), user));
            thread.start();
            consumers.add(thread);
        }
        for (Thread thread : consumers) {
            thread.join();
        }
    }

    private static Map<String, Object> login(String servers, String user, String password) {
        String jaas = "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"%s\" password=\"%s\";";
        return new HashMap<>(Map.of(
                "bootstrap.servers", servers,
                "security.protocol", "SASL_PLAINTEXT",
                "sasl.mechanism", "PLAIN",
                "sasl.jaas.config", jaas.formatted(user, password)));
    }

    private static void consume(Map<String, Object> config, String user) {
        config.put("group.id", user);
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("orders"));
            while (consumer.assignment().isEmpty()) {
                consumer.poll(Duration.ofMillis(100));
            }
            System.out.println("started " + user);
        } catch (RuntimeException e) {
            System.out.println("failed " + user + ": " + e);
        }
    }
}
