import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Keeps starting Java producers. ../doc.go describes its arguments and output. */
public final class NewProducers {
    private static final AtomicInteger STARTED = new AtomicInteger();
    private static final AtomicInteger SENT = new AtomicInteger();

    private NewProducers() {}

    public static void main(String[] args) throws Exception {
        var producers = Executors.newFixedThreadPool(32);
        var timer = Executors.newSingleThreadScheduledExecutor();
        Runnable produce = () -> produce(args[0], args[1], Integer.parseInt(args[2]), Integer.parseInt(args[3]));
        produce.run(); // the first one loads the classes
        timer.scheduleWithFixedDelay(() -> producers.execute(produce), 0, Long.parseLong(args[4]), TimeUnit.MILLISECONDS);
        System.in.readAllBytes();
        timer.shutdown();
        timer.awaitTermination(1, TimeUnit.HOURS);
        producers.shutdown();
        producers.awaitTermination(1, TimeUnit.HOURS);
        System.out.println("sent " + SENT);
        Thread.sleep(Long.MAX_VALUE);
    }

    private static void produce(String servers, String topic, int partitions, int rate) {
        int id = STARTED.getAndIncrement();
        Map<String, Object> config = Map.of("bootstrap.servers", servers);
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            producer.partitionsFor(topic);
            Thread.sleep(500); // a move can outdate its metadata before its first write
            for (int number = 0; number < rate; number++) {
                send(producer, new ProducerRecord<>(topic, number % partitions, null, id + "-" + number));
                Thread.sleep(1000 / rate);
            }
        } catch (InterruptedException | RuntimeException e) {
            System.out.println("error " + e);
        }
    }

    private static void send(KafkaProducer<String, String> producer, ProducerRecord<String, String> record) {
        long sentAt = System.currentTimeMillis();
        SENT.incrementAndGet();
        producer.send(record, (result, error) -> {
            long micros = (System.currentTimeMillis() - sentAt) * 1000;
            if (error != null) {
                System.out.println("error " + record.value() + ": " + error);
                return;
            }
            System.out.println("acked " + result.partition() + " " + result.offset() + " " + record.value() + " " + sentAt + " " + micros);
        });
    }
}
