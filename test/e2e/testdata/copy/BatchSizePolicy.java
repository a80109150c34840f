import java.util.Map;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.server.policy.CreateTopicPolicy;

/** Caps max.message.bytes, as hosted clusters do. */
public final class BatchSizePolicy implements CreateTopicPolicy {
    @Override
    public void validate(RequestMetadata request) {
        String size = request.configs().getOrDefault("max.message.bytes", "0");
        if (Long.parseLong(size) > 8388608) {
            throw new PolicyViolationException("max.message.bytes=" + size + " exceeds 8388608");
        }
    }

    @Override
    public void configure(Map<String, ?> configs) {}

    @Override
    public void close() {}
}
