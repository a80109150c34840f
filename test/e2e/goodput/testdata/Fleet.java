import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.Scanner;
import java.util.concurrent.ThreadLocalRandom;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** A fleet of Java clients. ../doc.go describes the arguments and the output. */
public final class Fleet {
    private static final int CALLS = 4;
    private static final int RECORDS_PER_CALL = 50;
    private static final int RECORD_BYTES = 10_000;
    private static final int NUMBER_BYTES = 8;

    public static void main(String[] args) throws IOException, InterruptedException {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> System.out.println("error " + error));
        String topic = args[2];
        String user = args[3];
        Properties settings = connection(args[1], user, args[5]);
        if (args[0].equals("backlog")) {
            sendBacklogs(settings, topic, Integer.parseInt(args[4]));
            return;
        }
        List<Thread> clients = new ArrayList<>();
        for (int i = 0; i < Integer.parseInt(args[4]); i++) {
            int client = i;
            if (args[0].equals("produce")) {
                var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
                clients.add(new Thread(() -> produce(producer, topic, client)));
            } else {
                settings.put("group.id", user);
                settings.put("auto.offset.reset", "earliest");
                var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
                clients.add(new Thread(() -> consume(consumer, topic)));
            }
        }
        System.out.println("ready");
        System.in.readAllBytes();
        clients.forEach(Thread::start);
        finish(clients);
    }

    private static void sendBacklogs(Properties settings, String topic, int size) throws InterruptedException {
        List<KafkaProducer<byte[], byte[]>> producers = new ArrayList<>();
        for (int i = 0; i < size; i++) {
            producers.add(new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer()));
        }
        System.out.println("ready");
        List<Thread> calls = new ArrayList<>();
        int next = 0;
        try (Scanner input = new Scanner(System.in, StandardCharsets.US_ASCII)) {
            while (input.hasNextInt()) {
                int count = input.nextInt();
                for (var producer : producers) {
                    int first = next;
                    Thread call = new Thread(() -> send(producer, topic, first, count));
                    call.start();
                    calls.add(call);
                    next += count;
                }
            }
        }
        finish(calls);
    }

    private static void finish(List<Thread> clients) throws InterruptedException {
        for (Thread client : clients) {
            client.join();
        }
        System.out.println("done");
    }

    private static Properties connection(String server, String user, String caFile) {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", server);
        settings.put("security.protocol", caFile.isEmpty() ? "SASL_PLAINTEXT" : "SASL_SSL");
        settings.put("sasl.mechanism", "PLAIN");
        settings.put("sasl.jaas.config", String.format(
                "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"%1$s\" password=\"%1$s\";", user));
        if (!caFile.isEmpty()) {
            settings.put("ssl.truststore.type", "PEM");
            settings.put("ssl.truststore.location", caFile);
        }
        return settings;
    }

    private static void produce(KafkaProducer<byte[], byte[]> producer, String topic, int client) {
        for (int call = 0; call < CALLS; call++) {
            send(producer, topic, (client * CALLS + call) * RECORDS_PER_CALL, RECORDS_PER_CALL);
        }
    }

    private static void send(KafkaProducer<byte[], byte[]> producer, String topic, int first, int count) {
        for (int i = first; i < first + count; i++) {
            byte[] value = new byte[RECORD_BYTES];
            ThreadLocalRandom.current().nextBytes(value);
            System.arraycopy(String.format("%08d", i).getBytes(StandardCharsets.US_ASCII), 0, value, 0, NUMBER_BYTES);
            producer.send(new ProducerRecord<>(topic, value), (stored, error) -> {
                if (error != null) {
                    System.out.println("error " + error);
                }
            });
        }
        producer.flush();
    }

    private static void consume(KafkaConsumer<byte[], byte[]> consumer, String topic) {
        consumer.subscribe(List.of(topic));
        while (true) {
            for (var record : consumer.poll(Duration.ofSeconds(5))) {
                System.out.println("read " + new String(record.value(), 0, NUMBER_BYTES, StandardCharsets.US_ASCII));
            }
        }
    }
}
