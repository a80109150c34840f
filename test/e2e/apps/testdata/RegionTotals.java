import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Materialized;

/**
 * Joins orders with their customer's region and counts them by region.
 * Arguments: address, state directory, and optionally a file with a login.
 */
public final class RegionTotals {
    private RegionTotals() {}

    public static void main(String[] args) throws IOException {
        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream("orders")
            .join(builder.<String, String>table("customers", Materialized.as("regions")), (order, region) -> region)
            .groupBy((customer, region) -> region)
            .count(Materialized.as("totals"))
            .toStream().mapValues((region, count) -> region + "=" + count).to("totals");
        Properties config = new Properties();
        if (args.length > 2) {
            try (var login = Files.newBufferedReader(Path.of(args[2]))) {
                config.load(login);
            }
        }
        config.putAll(Map.ofEntries(
            Map.entry("bootstrap.servers", args[0]),
            Map.entry("state.dir", args[1]),
            Map.entry("application.id", "shop"),
            Map.entry("group.protocol", "classic"),
            Map.entry("group.instance.id", "only"), // a successor need not wait for the session to expire
            Map.entry("processing.guarantee", "exactly_once_v2"),
            Map.entry("statestore.cache.max.bytes", "0"), // emit every count
            Map.entry("topic.max.compaction.lag.ms", "100"),
            Map.entry("enable.metrics.push", "false"),
            Map.entry("default.key.serde", Serdes.StringSerde.class),
            Map.entry("default.value.serde", Serdes.StringSerde.class)));
        KafkaStreams streams = new KafkaStreams(builder.build(), new StreamsConfig(config));
        streams.setUncaughtExceptionHandler(error -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
            return null;
        });
        streams.start();
    }
}
