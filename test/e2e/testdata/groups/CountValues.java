import java.util.Map;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;

/** Counts the values of the topic "input" exactly once. Arguments: address, state directory, endpoint. */
public final class CountValues {
    private CountValues() {}

    public static void main(String[] args) throws InterruptedException {
        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream("input").groupBy((key, value) -> value).count()
            .toStream().mapValues(count -> count.toString()).to("counts");
        KafkaStreams streams = new KafkaStreams(builder.build(), new StreamsConfig(Map.of(
            "bootstrap.servers", args[0],
            "state.dir", args[1],
            "application.server", args[2],
            "application.id", "counter",
            "group.protocol", "streams",
            "processing.guarantee", "exactly_once_v2",
            "dsl.store.suppliers.class", "org.apache.kafka.streams.state.BuiltInDslStoreSuppliers$InMemoryDslStoreSuppliers",
            "enable.metrics.push", "false",
            "default.key.serde", Serdes.StringSerde.class,
            "default.value.serde", Serdes.StringSerde.class)));
        streams.setUncaughtExceptionHandler(error -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
            return null;
        });
        streams.start();
        while (true) {
            Thread.sleep(500);
            System.out.println(streams.state() + " endpoints=" + streams.metadataForAllStreamsClients().size());
        }
    }
}
