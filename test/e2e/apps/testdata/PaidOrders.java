import java.time.Duration;
import java.util.Map;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.JoinWindows;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.Suppressed;
import org.apache.kafka.streams.kstream.TimeWindows;

/**
 * Joins orders with their payments within an hour, and writes the key of each pair to "paid".
 * Arguments: address and state directory.
 */
public final class PaidOrders {
    private PaidOrders() {}

    public static void main(String[] args) {
        Duration hour = Duration.ofHours(1);
        StreamsBuilder builder = new StreamsBuilder();
        KStream<String, String> payments = builder.stream("payments");
        builder.<String, String>stream("orders")
            .leftJoin(payments, (key, order, payment) -> key, JoinWindows.ofTimeDifferenceWithNoGrace(hour))
            .to("paid");

        // These only create the other kinds of internal topic.
        payments.groupBy((key, payment) -> payment).windowedBy(TimeWindows.ofSizeWithNoGrace(hour)).count()
            .suppress(Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded()));
        KTable<String, String> customers = builder.table("customers");
        payments.toTable().join(customers, payment -> payment, (payment, customer) -> customer);

        KafkaStreams streams = new KafkaStreams(builder.build(), new StreamsConfig(Map.of(
            "bootstrap.servers", args[0],
            "state.dir", args[1],
            "application.id", "join",
            "group.protocol", "classic",
            "group.instance.id", "only", // a successor need not wait for the session to expire
            "commit.interval.ms", "100",
            "enable.metrics.push", "false",
            "default.key.serde", Serdes.StringSerde.class,
            "default.value.serde", Serdes.StringSerde.class)));
        streams.start();
    }
}
