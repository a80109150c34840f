import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Fails offset 1 of partition 3 in several ways, and prints the dead letters. Argument: the address. */
public final class DeadLetters {
    private static final String PREFIX = "errors.deadletterqueue.";
    private static final long START = System.currentTimeMillis();
    private static String address;
    private static Admin admin;

    private final String name;
    private final String group;
    private final String target;
    private final TopicPartition source;

    private DeadLetters(String name) {
        this.name = name;
        group = "workers-" + name;
        target = (name.equals("prefix") ? "other." : "dlq.") + name;
        source = new TopicPartition("jobs-" + name, 3);
    }

    public static void main(String[] args) throws Exception {
        address = args[0];
        admin = Admin.create(with(Map.of()));
        var features = admin.describeFeatures().featureMetadata().get().finalizedFeatures();
        System.out.println("share.version " + features.get("share.version").maxVersionLevel());
        for (String topic : List.of("", "__x", "other.x")) {
            System.out.println("name '" + topic + "': " + configure("names", Map.of(PREFIX + "topic.name", topic)));
        }
        List<FutureTask<String>> cases = new ArrayList<>();
        for (String name : "reject copy zstd tombstone release close large compact disabled prefix missing".split(" ")) {
            var task = new FutureTask<>(new DeadLetters(name)::run);
            cases.add(task);
            new Thread(task).start();
        }
        for (var task : cases) {
            System.out.print(task.get());
        }
        admin.close();
    }

    private static Map<String, Object> with(Map<String, Object> more) {
        Map<String, Object> all = new HashMap<>(more);
        all.put("bootstrap.servers", address);
        all.put("enable.metrics.push", false);
        return all;
    }

    private static String configure(String group, Map<String, String> configs) throws InterruptedException {
        List<AlterConfigOp> ops = new ArrayList<>();
        configs.forEach((key, value) -> ops.add(new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET)));
        try {
            admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, group), ops)).all().get();
            return "accepted";
        } catch (ExecutionException e) {
            return e.getCause().getClass().getSimpleName();
        }
    }

    private String run() throws Exception {
        createTopics();
        boolean copies = !name.equals("reject") && !name.equals("compact");
        String result = configure(group, Map.of(PREFIX + "topic.name", target, PREFIX + "copy.record.enable", "" + copies,
                "share.auto.offset.reset", "earliest", "share.delivery.count.limit", "2"));
        produce();
        int deliveries = 0;
        while (lag() != 0) {
            deliveries += consume();
        }
        String summary = name + ": " + result + ", deliveries " + deliveries + ", lag " + lag();
        return summary + (admin.listTopics().names().get().contains(target) ? "\n" + letters() : ", no topic\n");
    }

    private void createTopics() throws Exception {
        admin.createTopics(List.of(new NewTopic(source.topic(), 4, (short) 1))).all().get();
        var configs = Map.of(PREFIX + "group.enable", "" + !name.equals("disabled"), "max.message.bytes", "1000",
                "cleanup.policy", name.equals("compact") ? "compact" : "delete");
        if (!name.equals("missing")) {
            admin.createTopics(List.of(new NewTopic(target, 2, (short) 1).configs(configs))).all().get();
        }
    }

    private void produce() {
        String bad = name.equals("tombstone") ? null : "bad".repeat(name.equals("large") ? 1000 : 1);
        var config = with(Map.of("compression.type", name.equals("zstd") ? "zstd" : "none"));
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            for (int i = 0; i < 3; i++) {
                producer.send(new ProducerRecord<>(source.topic(), 3, START - 60_000, "k" + i, i == 1 ? bad : "good"));
            }
        }
    }

    /** Runs one consumer, and returns how often it got the bad record. */
    private int consume() throws Exception {
        int deliveries = 0;
        var config = with(Map.of("group.id", group, "share.acknowledgement.mode", "explicit"));
        try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(source.topic()));
            while (lag() != 0 && !(name.equals("close") && deliveries > 0)) {
                for (var r : consumer.poll(Duration.ofMillis(300))) {
                    if (r.offset() != 1) {
                        consumer.acknowledge(r);
                        continue;
                    }
                    deliveries++;
                    if (!name.equals("close")) {
                        consumer.acknowledge(r, name.equals("release") ? AcknowledgeType.RELEASE : AcknowledgeType.REJECT);
                    }
                }
                consumer.commitSync();
            }
        }
        return deliveries;
    }

    private long lag() throws Exception {
        var spec = new ListShareGroupOffsetsSpec().topicPartitions(List.of(source));
        var info = admin.listShareGroupOffsets(Map.of(group, spec)).all().get().get(group).get(source);
        return info == null ? -1 : info.lag().orElse(-1L);
    }

    private String letters() {
        var out = new StringBuilder();
        var config = with(Map.of("auto.offset.reset", "earliest"));
        try (var reader = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            reader.assign(List.of(new TopicPartition(target, 0), new TopicPartition(target, 1)));
            long left = reader.endOffsets(reader.assignment()).values().stream().mapToLong(Long::longValue).sum();
            while (left > 0) {
                for (var r : reader.poll(Duration.ofMillis(300))) {
                    left--;
                    out.append(String.format("  partition %d, key %s, value %s, %s time\n",
                            r.partition(), r.key(), r.value(), r.timestamp() >= START ? "new" : "old"));
                    r.headers().forEach(h -> out.append("    " + h.key() + "=" + new String(h.value(), UTF_8) + "\n"));
                }
            }
        }
        return out.toString();
    }
}
